package limitstest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

const (
	root       = "../../../../.."
	farAbove   = 200       // times the limit
	mostSize   = 32 << 20  // where that would be more
	mostMemory = 150 << 20 // allocated by test and node together for one refusal
	patience   = 2 * time.Minute
)

// trials has a test for each row of docs/reference/limits.md, by the row's first cell.
var trials = merge(httpTrials, chatTrials, clientTrials, clusterTrials, fileTrials)

type trial func(t *testing.T, r *rig)

func merge(parts ...map[string]trial) map[string]trial {
	all := map[string]trial{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	return all
}

// elsewhere names the tests of limits that need a clock or a store of their own, or more
// connections than one process may have.
var elsewhere = map[string]string{
	"messages that a holder returns in one move":                    "node/internal/test/e2e/gatewaytest TestLimitOfReturnedMessages",
	"messages at a node that wait for their outcome":                "node/internal/routing TestRecipientsLeaveCapacityToTheirTenant",
	"how long the key of a deleted message is remembered":           "node/internal/store/contracttest TestIdleSendersAreRetired",
	"pieces of a streamed message":                                  "node/internal/store TestLimitOfPieces",
	"pieces in one call of `/v1/pieces`":                            "node/internal/test/e2e/pythontest TestPytest",
	"members that a watcher of a group sees":                        "node/internal/routing/presence TestVeryLargeGroup",
	"conversations in a page of the list":                           "node/internal/test/e2e/webtest TestListLimit",
	"removals of members in progress at a node":                     "node/internal/test/e2e/accesstest TestLeavesOfAnOutsiderStopNoRemoval",
	"sessions of a node":                                            "node/internal/gateway TestMaxSessions",
	"users that a user blocks":                                      "node/internal/test/e2e/accesstest TestFullBlockListSurvivesRestartAndRestore",
	"blocks of all users together":                                  "raftfsm TestLimitsOfBlocks",
	"frames of a session that wait for a [hook](../build/hooks.md)": "node/internal/hooks/admission TestQueueLimits",
	"calls of a hook at once":                                       "node/internal/hooks/admission TestFunctionMisbehaves",
	"bytes of the answer to a message or join hook":                 "node/internal/hooks/admission TestAnswers",
	"calls in flight at a node":                                     "node/internal/api/server TestCallsInFlight",
	"exports of users at a node":                                    "node/internal/api/server TestExportsAreLimited",
	"seconds that a request waits for a change":                     "node/internal/api/server TestChangeCalls",

	"messages that the embedded store reads in each step of its search for a retry's original; " +
		"beyond that the result is `unknown`": "node/internal/store/contracttest TestRepeatBeyondSearch",

	"messages of one session that wait for its receipt, or for the ack `client`": "node/internal/gateway TestUnconfirmedMessagesAreBounded",

	"changes of groups that a client has only joined, which wait while its sync catches up": "node/internal/test/e2e/replaytest TestVisitorBeyondItsLimitGetsAGap",

	"`watch` and `unwatch` frames of a session that wait for their result": "node/internal/routing/presence TestWaitingWatchesAreLimited",

	"a [scheduled message](../build/durable-ids.md#due-times)": "node/internal/test/e2e/storetest TestLimitsOfAScheduledMessage",
	"scheduled messages that wait":                             "node/internal/store TestLimitsOfSchedules",

	"bytes of an id's [state](../build/durable-ids.md#state), and of a committed reply": "node/internal/test/e2e/gatewaytest TestStateFollowsItsID",

	"messages of one [turn](../build/durable-ids.md#turns), commit or save": "node/internal/test/e2e/gatewaytest TestWriteHasLimits",
	"a [job's](../build/durable-ids.md#work-that-waits) key and status":     "node/internal/store/contracttest TestQueue",
	"the pause that a handler can ask for before a job's next attempt":      "node/local TestLongestPauseOfAJob",

	"how long the key of a committed request is remembered": "node/internal/store/contracttest TestGroup",

	"messages in a replay list": "node/internal/routing/replay TestListIsCompleteOrSaysSo",

	"memory of a node's replay lists and of the replays that it is writing": "node/internal/test/e2e/replaytest TestOneTenantCannotUseAllMemory",

	"time in which a client with `resume` must read its replay": "node/internal/test/e2e/replaytest TestStalledSlotGivesItsReplayUp",

	"time for which a returning client's broadcasts wait for its replay": "node/internal/test/e2e/replaytest TestHoldEndsWithAGap",
	"time for which a node keeps the " +
		"[replay list](chat-delivery.md#live-broadcasts) of a client": "node/internal/test/e2e/replaytest TestEventsDuringTheAbsence",

	"reactions of all users to one message, including removed ones": "node/internal/store TestMostReactions",

	"bodies over 32 KiB at a node":                      "node/internal/api/server TestLargeCallsWaitForRoom",
	"answers over 32 KiB of one webhook or hook":        "node/internal/base/quota TestReadJSON",
	"copies of the messages that a hook is deciding on": "node/internal/hooks/admission TestCopiesAreBounded",

	"bytes of a CONNECT":                                   "node/internal/test/e2e/mqttclienttest TestLimits",
	"bytes of any other packet":                            "node/internal/test/e2e/mqttclienttest TestLimits",
	"topic aliases of a connection, in each direction":     "node/internal/test/e2e/mqttclienttest TestLimits",
	"publishes of a connection that wait for their answer": "node/internal/test/e2e/mqttclienttest TestLimits",
	"messages that wait at a node for a slow subscriber":   "node/internal/test/e2e/mqttclienttest TestLimits",
	"bytes of a connection's filters":                      "node/internal/test/e2e/mqttclienttest TestLimits",

	"muted users and writers of a [group](../build/groups.md)": "raftfsm TestGroupRuleLimits",
	"settings of all groups, muted users and writers together": "raftfsm TestGroupRuleLimits",

	"shapes of a tenant's filters; `a/+/c` and `x/+/y` have the same shape": "node/internal/test/e2e/mqttclustertest TestLimitsOfFilters",

	"levels of a filter with wildcards":         "node/internal/test/e2e/mqttclustertest TestLimitsOfFilters",
	"shared subscriptions with the same filter": "node/internal/test/e2e/mqttclustertest TestLimitsOfFilters",
	"subscriptions of a connection":             "node/internal/test/e2e/mqttclustertest TestLimitOfSubscriptions",
	"filters of a tenant at a node":             "node/internal/test/e2e/mqttclustertest TestFiltersCountAsGroups",

	"shared subscriptions that deduplicate one message with QoS 2": "node/internal/routing TestLimitOfPins",

	"bytes in the queue of a persistent session":               "node/internal/store/mqttstate TestFullQueueDropsOnlyItsOwnMessages",
	"bytes of a message that is retained or queued":            "node/internal/test/e2e/limitstest TestLargestPayload",
	"time for which a persistent session waits for its client": "node/internal/test/e2e/mqttclienttest TestMaxSessionExpiry",
	"bytes of a will": "node/internal/mqtt/persist TestLimitOfWills",

	"shapes of the filters of a tenant's persistent sessions, also absent ones":  "node/internal/store/mqttstate TestLimitOfShapes",
	"messages that a persistent session gets after its first unacknowledged one": "node/internal/mqtt/persist TestLongQueue",

	"unread direct messages that a session gets when it first subscribes": "node/internal/store/mqttstate TestUnreadMessagesAreBounded",
	"retained topics that the store searches for one filter, " +
		"if a persistent session subscribes with QoS 1 or 2": "node/internal/store/mqttstate TestLimitsOfSubscriptionsAndRetainedScans",

	"retained topics in the index that serves filters such as `plant/+/ID/#`": "node/internal/store/mqttstate TestLimitOfTheRetainedIndex",

	"messages with QoS 0 that wait for the queue of a persistent session": "node/internal/mqtt/persist TestLiveMessagesWaitForTheQueue",

	"stored sessions of a user":                                                  "node/internal/store/mqttstate TestLimitsOfAUser",
	"subscriptions of a user's persistent sessions":                              "node/internal/store/mqttstate TestLimitOfAUsersSubscriptions",
	"groups, services and filters, each counted once for every node that has it": "raftfsm TestEachTenantHasAPart",

	"publishes at a node that wait for the store":                             "node/internal/test/e2e/mqttclienttest TestBurstOfPublishersIsSlowedDown",
	"packets over 16 KiB that a node is reading, or that wait for that queue": "node/internal/mqtt TestLargePacketWithoutMemory",
	"packet ids with QoS 2 that a persistent session has not released":        "node/internal/store/mqttstate TestSessionRemembersEveryPacketID",

	"retained topics that the store searches for such subscriptions " +
		"of one client id at one node": "node/internal/mqtt/persist TestCostlySubscriptionsArePaced",
}

// page returns the second cell of each row of the page on limits, by the first.
func page(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile(root + "/docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^\| (.+?) \| (.+) \|$`).FindAllStringSubmatch(string(text), -1) {
		if m[1] != "what" && m[1] != "---" {
			rows[m[1]] = m[2]
		}
	}
	return rows
}

// TestLimits tries one row at a time, because it measures the memory of the whole process.
func TestLimits(t *testing.T) {
	rows := page(t)
	shared := start(t, nil)
	for _, row := range slices.Sorted(maps.Keys(rows)) {
		t.Run(row, func(t *testing.T) {
			if try := trials[row]; try != nil {
				try(t, &rig{Node: shared, stated: numbers(rows[row])})
				return
			}
			if !testExists(t, elsewhere[row]) {
				t.Error("no test tries this limit")
			}
		})
	}
	for _, row := range slices.Concat(slices.Collect(maps.Keys(trials)), slices.Collect(maps.Keys(elsewhere))) {
		if rows[row] == "" {
			t.Errorf("docs/reference/limits.md has no row %q", row)
		}
	}
}

// testExists looks for a test, given as "folder TestName".
func testExists(t *testing.T, test string) bool {
	folder, name, _ := strings.Cut(test, " ")
	files, _ := filepath.Glob(filepath.Join(root, folder, "*_test.go"))
	return slices.ContainsFunc(files, func(file string) bool {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(source), "func "+name+"(")
	})
}

// numbers returns the numbers in a cell. Sizes are in bytes.
func numbers(cell string) (all []int) {
	units := map[string]int{"": 1, " KiB": 1 << 10, " MiB": 1 << 20}
	for _, m := range regexp.MustCompile(`\b(\d+(?:,\d{3})*)( [KM]iB)?`).FindAllStringSubmatch(cell, -1) {
		n, _ := strconv.Atoi(strings.ReplaceAll(m[1], ",", ""))
		all = append(all, n*units[m[2]])
	}
	return all
}

// rig is what a trial works with.
type rig struct {
	*node.Node
	stated []int // the numbers of the row
}

// start runs a node until the test ends. change may be nil.
func start(t *testing.T, change func(*node.Config)) *node.Node {
	t.Helper()
	return testcluster.Start(t, 1, electSoon, change).Nodes[0]
}

func config(t *testing.T) node.Config {
	cfg := testcluster.Config(t)
	electSoon(&cfg)
	return cfg
}

// electSoon shortens the start of a node. It has no peers, so it cannot lose an election.
func electSoon(cfg *node.Config) {
	cfg.Timings.Heartbeat, cfg.Timings.Election = 100*time.Millisecond, 100*time.Millisecond
}

// attempt tries something of size n, or adds item number n.
type attempt func(ctx context.Context, n int) error

func (try attempt) run(t *testing.T, n int) error {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	return try(ctx, n)
}

// refused expects an error, and not after a wait or with much memory.
func (try attempt) refused(t *testing.T, n int) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := try.run(t, n)
	runtime.ReadMemStats(&after)
	if err == nil || errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("%d is not refused: %v", n, err)
	}
	if used := after.TotalAlloc - before.TotalAlloc; used > mostMemory {
		t.Errorf("refusing %d took %d bytes", n, used)
	}
}

// size tries a size at the limit, just above and far above.
func size(t *testing.T, limit int, try attempt) {
	t.Helper()
	if err := try.run(t, limit); err != nil {
		t.Errorf("at the limit of %d: %v", limit, err)
	}
	try.refused(t, limit+1)
	try.refused(t, min(limit*farAbove, mostSize))
}

// fill adds items with the numbers below limit, several at a time.
func fill(t *testing.T, limit int, add attempt) {
	t.Helper()
	if limit >= 1000 {
		tier.Long(t, "thousands of calls")
	}
	var calls errgroup.Group
	calls.SetLimit(8)
	for i := range limit {
		calls.Go(func() error { return add.run(t, i) })
	}
	if err := calls.Wait(); err != nil {
		t.Fatalf("below the limit of %d: %v", limit, err)
	}
}

// count adds items up to the limit, and expects further ones to be refused.
func count(t *testing.T, limit int, add attempt) {
	t.Helper()
	fill(t, limit, add)
	add.refused(t, limit)
	for i := limit + 1; i < limit+farAbove; i++ {
		if err := add.run(t, i); err == nil || errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("number %d with a limit of %d: %v", i+1, limit, err)
		}
	}
}

func name(i int) string { return fmt.Sprint("u", i) }

func names(n int) (all []string) {
	for i := range n {
		all = append(all, name(i))
	}
	return all
}

func list(n int) string { return `["` + strings.Join(names(n), `","`) + `"]` }

func text(n int) string { return `"` + strings.Repeat("x", n) + `"` }

func (r *rig) AdminToken() string { return r.Parts().Secrets.Secrets().AdminToken }
