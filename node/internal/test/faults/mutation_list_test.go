package faults

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// mutations lists every switch of package mutate.
func mutations() []mutation {
	return append([]mutation{
		{name: "no-lease-check-before", rule: "the lease is checked before a delivery", trouble: cutFollower},
		{name: "no-lease-check-after", rule: "the lease is checked again before delivered is reported", trouble: cutSlowAcks},
		{name: "delivered-on-accept", rule: "delivered is reported after the write", trouble: moves},
		{
			name: "delivered-on-write", rule: "delivered is reported after the recipient's receipt",
			standIn: [2]string{"./node/internal/test/e2e/replaytest", "TestDeadLineIsNotDelivered"},
			why:     "a silent line needs no fault of a node",
		},
		{
			name: "repeat-for-anybody", rule: "only the same instance gets a message again whose receipt is missing",
			standIn: [2]string{"./node/internal/gateway", "TestOnlyTheSameInstanceGetsARepeat"},
			why:     "a takeover would have to meet a silent line",
		},
		{
			name: "repeat-is-offline", rule: "a repeat that finds nobody has an unknown outcome",
			standIn: [2]string{"./node/internal/test/e2e/replaytest", "TestRepeatThatFindsNobodyIsUnknown"},
			why:     "the recipient would have to leave while its sender reconnects",
		},
		{
			name: "sync-skips", rule: "a position brings every message after it",
			standIn: [2]string{"./node/internal/test/e2e/replaytest", "TestPositionBringsEverything"},
			why:     "the workloads name a limit",
		},
		{
			name: "return-evicts", rule: "a returning client leaves a newer login alone",
			standIn: [2]string{"./node/internal/test/e2e/replaytest", "TestNewerLoginWins"},
			why:     "an eviction breaks no guarantee",
		},
		{
			name: "no-default-resume", rule: "a client resumes without an option",
			standIn: [2]string{"./node/internal/test/e2e/replaytest", "TestClientsResumeByDefault"},
			why:     "a client without resume breaks no guarantee",
		},
		{name: "grant-unconfirmed", rule: "a lease is granted after ConfirmTerm", trouble: believer},
		{name: "read-unconfirmed", rule: "a read is answered after ConfirmTerm", trouble: believer},
		{
			name: "round-joined-late", rule: "a new caller joins the next ConfirmTerm round", standIn: [2]string{"./node/internal/routing/quorum", "TestConfirmJoinsTheNextRound"},
			why: "an election and a login would have to fall into one round of a few milliseconds",
		},
		{name: "no-barrier", rule: "a new leader serves requests only after its first command was applied", trouble: slowSuccessor},
		{name: "no-grace", rule: "a new leader treats every node as renewed", trouble: cutLeader},
		{name: "lease-from-answer", rule: "a lease starts when the node sends the renewal", trouble: cutSlow},
		{name: "expire-early", rule: "the leader waits until a lease has expired", trouble: cutFollower},
		{
			name: "expire-late", rule: "a silent node's ids are free within the promised time",
			standIn: [2]string{"./node/internal/test/e2e/membertest", "TestFailoverOfSilentNodes"},
			why:     "real processes may be late because of the machine",
		},
		{name: "unreachable-is-fenced", rule: "the leader waits for the lease of an unreachable owner", trouble: cutFollower},
		{name: "revoke-without-fence", rule: "a Revoke is answered after its session is fenced", trouble: moves},
		{name: "register-over-live", rule: "only its own node or a fence may replace a live row", trouble: moves},
		{name: "unregister-any-epoch", rule: "Unregister compares the epoch", trouble: swaps},
		{
			name: "revoked-queue-dropped", rule: "a closing session refuses its unwritten messages",
			standIn: [2]string{"./node/internal/gateway", "TestUnwrittenMessagesAreRefusedBeforeTheFence"},
			why:     "a takeover seldom finds a message in the queue of a client that reads",
		},
		{name: "nack-is-delivered", rule: "a refusal is not a delivery", trouble: moves},
		{name: "nack-is-offline", rule: "a refusal does not mean offline", trouble: moves},
		{name: "nack-ignored", rule: "every refusal leads to a retry or an answer", trouble: slowLinks},
		{name: "offline-from-table", rule: "offline is reported after a linearizable read", trouble: slowLinks},
		{name: "no-dedupe", rule: "a session detects repeated messages", trouble: killFollower},
		{name: "no-order-hold", rule: "a later message waits for an earlier one on another path", trouble: slowLinks},
		{name: "boot-reused", rule: "a restart begins a new incarnation", trouble: killFollower},
		{
			name: "lane-takes-twice", rule: "a lane drops repeated messages", standIn: [2]string{"./mesh/lane", "TestDuplicatesAreDropped|TestCuts"},
			why: "the session drops repeated messages too, so no client sees them",
		},
		{
			name: "expire-in-any-term", rule: "NodeExpire takes effect only in the term of its decision", standIn: [2]string{"./raftfsm", "TestScenarios|TestTableIsModel"},
			why: "the leader would have to lose and regain its leadership within microseconds",
		},
		{
			name: "log-unsynced", rule: "the disks of a majority have a message before stored is reported",
			standIn: [2]string{"./node/internal/store/contracttest", "TestPowerCutsOfAll"},
			why:     "a killed process does not lose files that it never synced",
		},
		{
			name: "leader-counted-early", rule: "the leader counts for the majority once its disk has the entry", standIn: [2]string{"./raftfsm/raftgroup", "TestOverlap"},
			why: "a killed process does not lose files that it never synced",
		},
		{
			name: "stored-by-one", rule: "a majority has a message before stored is reported",
			standIn: [2]string{"./node/internal/store/contracttest", "TestMinority"},
			why:     "the leader would have to be lost before it reaches another node",
		},
		{
			name: "feed-uncommitted", rule: "the feed has only what a majority has", standIn: [2]string{"./node/internal/store/contracttest", "TestMinority"},
			why: "the leader would have to be lost before it reaches another node",
		},
		{
			name: "repeat-is-new", rule: "a repeated message is stored once", standIn: [2]string{"./node/internal/store/contracttest", "TestGroup"},
			why: "clients repeat a stored message only if its answer is lost",
		},
		{
			name: "removal-unfenced", rule: "a removal returns once the user's sessions are out of the group",
			standIn: [2]string{"./node/internal/test/e2e/accesstest", "TestRemovalFromOpenGroup|TestPrivateGroup"},
			why:     "the workloads of real processes have no private groups",
		},
		{
			name: "own-clock-trusted", rule: "nothing expires by a clock that the majority contradicts",
			standIn: [2]string{"./node/internal/test/e2e/clocktest", "TestOneWrongClock"},
			why:     "the clock of a real process can only be shifted in a special build",
		},
		{
			name: "line-overtakes", rule: "no message overtakes an earlier one that failed", standIn: [2]string{"./node/internal/store/coordinator", "TestNoOvertaking"},
			why: "the store would have to fail between two batches",
		},
		{
			name: "stored-not-replayed", rule: "a member without sync gets the stored messages that it has missed",
			standIn: [2]string{"./node/internal/test/e2e/replaytest", "TestStoredMessagesAreReplayed"},
			why:     "only loads with a store send such messages",
		},
		{
			name: "replay-from-stale-node", rule: "a node is current before it answers with stored messages",
			standIn: [2]string{"./node/internal/test/e2e/replaytest", "TestReplayWaitsForTheFormerNode"},
			why:     "its line would have to lag during a return",
		},
		{
			name: "replay-keeps-recalled", rule: "recalls and edits reach the replay lists",
			standIn: [2]string{"./node/internal/test/e2e/replaytest", "TestStoredMessagesAreReplayed"},
			why:     "no workload recalls a message while a member is away",
		},
		{
			name: "hold-stalls-senders", rule: "senders wait for a returning member for a second at most",
			standIn: [2]string{"./node/internal/test/e2e/replaytest", "TestSilentReturnDelaysNoSender"},
			why:     "real processes may be late because of the machine",
		},
		{
			name: "pins-uncounted", rule: "replays in progress stay within the memory for replays",
			standIn: [2]string{"./node/internal/routing/replay", "TestReplaysStayWithinTheLimit"},
			why:     "no workload fills that memory",
		},
		{name: "revisions-only-live", rule: "a device gets the revisions that it has missed", trouble: killWriterUnderChat},
		{name: "repeat-applies-again", rule: "no repeat undoes a later change", trouble: killWriterUnderChat},
		{name: "edit-keeps-text", rule: "an edit replaces the stored text", trouble: killWriterUnderChat},
		{name: "own-reaction-unknown", rule: "history says which reactions are the reader's", trouble: killWriterUnderChat},
		{
			name: "revision-overtakes", rule: "a late copy of a revision does not undo its sender's next one",
			standIn: [2]string{"./node/internal/store/contracttest", "TestOvertakenRevisionChangesNothing"},
			why:     "a node would have to hold a revision until its client has made the next one elsewhere",
		},
		{name: "mqtt-id-forgotten", rule: "a session remembers the packet id of a QoS 2 message", trouble: killWriterUnderMQTT},
		{
			name: "mqtt-open-any-epoch", rule: "a lower epoch cannot open a stored session",
			standIn: [2]string{"./node/internal/store/mqttstate", "TestLowerEpochIsRefused"},
			why:     "the store would have to get two logins in reverse order",
		},
		{
			name: "mqtt-command-any-epoch", rule: "only a session's present connection changes it",
			standIn: [2]string{"./node/internal/store/mqttstate", "TestLowerEpochIsRefused"},
			why:     "a command would have to reach the store after the next login",
		},
		{
			name: "mqtt-will-kept", rule: "a will leaves its session when it is sent", standIn: [2]string{"./node/internal/store/mqttstate", "TestWills"},
			why: "in the workloads, a session with a will ends with its connection",
		},
		{
			name: "mqtt-repeat-goes-live", rule: "a node drops the repeat of a will or a QoS 2 message", standIn: [2]string{"./node/internal/mqtt", "TestStoredMessageGoesLiveOnce"},
			why: "a node would have to die between sending a message and noting that",
		},
		{
			name: "mqtt-filter-unguarded", rule: "a filter gives no access to a private group", standIn: [2]string{"./node/internal/routing", "TestFiltersRespectPrivateGroups"},
			why: "the workloads of real processes have no private groups",
		},
		{
			name: "mqtt-outsider-queued", rule: "only members' queues take a private group's messages",
			standIn: [2]string{"./node/internal/store/mqttstate", "TestOnlyMembersQueuesTakeAPrivateGroup"},
			why:     "the workloads of the mutations have no private groups",
		},
		{
			name: "mqtt-will-unchecked", rule: "a will passes the policy when it is due",
			standIn: [2]string{"./node/internal/store/mqttstate", "TestSendersAreCheckedWhenTheirMessagesAreStored"},
			why:     "the workloads of the mutations have no bans or mutes",
		},
		{
			name: "mqtt-grant-ignored", rule: "a session without a grant queues only the rooms of its user",
			standIn: [2]string{"./node/internal/store/mqttstate", "TestQueuesOfAGroupWithoutASetting"},
			why:     "the workloads of the mutations have no private groups",
		},
		{
			name: "mqtt-will-of-outsider", rule: "a will ends with the membership that allowed it",
			standIn: [2]string{"./node/internal/store/mqttstate", "TestWillOfARemovedMember"},
			why:     "the workloads of the mutations have no private groups",
		},
		{
			name: "mqtt-no-horizon", rule: "a value from before a subscription or a return is checked",
			standIn: [2]string{"./node/internal/test/faults", "TestReturningSessionEndsWithTheRetainedMessage"},
			why:     "the values would have to cross at one moment",
		},
		{
			name: "mqtt-deletion-unsent", rule: "a subscriber gets a deletion that never reached its node",
			standIn: [2]string{"./node/internal/test/faults", "TestSuccessorThatNeverReachesTheNode"},
			why:     "the values would have to cross at one moment",
		},
		{
			name: "hook-401-refuses", rule: "a webhook's 401 is a failure",
			standIn: [2]string{"./node/internal/hooks/admission", "TestStatusesThatRefuse"},
			why:     "the workloads of the mutations have no hooks",
		},
		{
			name: "mqtt-queue-unguarded", rule: "a stored session gives no access to a private group", standIn: [2]string{"./node/internal/mqtt/persist", "TestPrivateGroups"},
			why: "the workloads of real processes have no private groups",
		},
	}, slices.Concat(membershipMutations(), replayMutations(), turnMutations())...)
}

var (
	moves = trouble{
		name: "takeovers", load: LoadOptions{Takeovers: 30},
		do: func(_ testing.TB, c *Cluster, _ *Workload) { c.Wait(5 * time.Second) },
	}
	// The link from each node to one neighbour is slow. After a client moves there, new messages
	// arrive on the new path before old messages have returned from the old path.
	// A client moves about as often as a message can be retried, so the time-out must cover many
	// moves in a row.
	slowLinks = trouble{
		name: "takeovers, 40 ms of delay in one direction between each two nodes", peaceful: true,
		load: LoadOptions{Clients: 9, Steady: 5, Takeovers: 40, Burst: 16, Pause: 8 * time.Millisecond, Timeout: 5 * time.Second},
		do: func(_ testing.TB, c *Cluster, _ *Workload) {
			for i := range c.Nodes {
				c.Net.Set(i, (i+1)%len(c.Nodes), Path{Delay: 40 * time.Millisecond})
			}
			c.Wait(7 * time.Second)
		},
	}
	swaps = trouble{
		name: "one connection closes while its successor logs in at the same node", load: LoadOptions{Clients: 12, Steady: 6, Swaps: 150},
		do: func(_ testing.TB, c *Cluster, _ *Workload) { c.Wait(6 * time.Second) },
	}
	cutFollower = cutFollowerUnder("a follower cut off for 1.5 leases", 20*time.Millisecond)
	cutSlowAcks = cutFollowerUnder("a follower cut off for 1.5 leases, its clients acknowledge slowly", 250*time.Millisecond)
	cutSlow     = trouble{
		name: "a follower cut off for 1.5 leases, after answers to it took 250 ms", load: LoadOptions{Clients: 15},
		do: func(t testing.TB, c *Cluster, w *Workload) {
			c.AwaitSpread(t)
			l := c.Leader(t)
			n := c.Follower(t)
			c.Net.Set(l.Index, n.Index, Path{Delay: 250 * time.Millisecond})
			c.Wait(c.Timings.Lease / 2)
			c.Net.Isolate(n.Index)
			c.Wait(c.Timings.Lease * 3 / 2)
			c.Net.Heal()
			w.AwaitServed(t, Now(), recoverWait)
		},
	}
	cutLeader = trouble{
		name: "the leader cut off for 1.5 leases", load: LoadOptions{Takeovers: 20},
		do: func(t testing.TB, c *Cluster, w *Workload) {
			c.AwaitSpread(t)
			c.Net.Isolate(c.Leader(t).Index)
			c.Wait(c.Timings.Lease * 3 / 2)
			c.Net.Heal()
			w.AwaitServed(t, Now(), recoverWait)
		},
	}
	killFollower = trouble{
		name: "kill -9 a follower, restarted at once, three times",
		// Many messages wait for the acknowledgement of a client, so their senders ask again.
		load: LoadOptions{Clients: 12, Pause: 150 * time.Millisecond, Burst: 2, AckDelay: 60 * time.Millisecond},
		do: func(t testing.TB, c *Cluster, w *Workload) {
			for range 3 {
				c.AwaitSpread(t)
				n := c.Follower(t)
				since := Now()
				n.Restart(t)
				w.AwaitServed(t, since, 15*time.Second)
				c.Await(t, "clients at the node that was restarted", 15*time.Second, func(context.Context) error {
					if c.history.clients()[n.Name] == 0 {
						return errors.New("no client has logged in")
					}
					return nil
				})
			}
		},
	}
	killWriterUnderMQTT = trouble{
		name: "kill -9 the writer under MQTT clients, restarted at once, three times",
		load: LoadOptions{MQTT: true, Clients: 4, Pause: 10 * time.Millisecond},
		do: func(t testing.TB, c *Cluster, w *Workload) {
			for range 3 {
				since := Now()
				c.Writer(t).Restart(t)
				w.things.awaitServed(t, since)
			}
		},
	}
	killWriterUnderChat = trouble{
		name: "kill -9 the writer under a chat, restarted at once",
		load: LoadOptions{Writers: 1, chat: true, Clients: 4, Pause: 60 * time.Millisecond},
		do: func(t testing.TB, c *Cluster, _ *Workload) {
			c.Wait(3 * time.Second)
			c.Writer(t).Restart(t)
			c.awaitStored(t, wire.Stored, Now())
			c.Wait(5 * time.Second)
		},
	}
	// The leader's disk hangs, so its Raft does not notice the new leader. The rest of that node
	// continues to work.
	believer = trouble{
		name: "the leader's disk hangs while it is cut off", load: LoadOptions{Takeovers: 15},
		do: func(t testing.TB, c *Cluster, w *Workload) {
			c.AwaitSpread(t)
			l := c.Leader(t)
			l.stall(t)
			defer l.unstall()
			l.awaitStalled(t)
			c.Net.Isolate(l.Index)
			c.Wait(c.Timings.Lease * 3)
			c.Net.Heal()
			l.unstall()
			w.AwaitServed(t, Now(), recoverWait)
		},
	}
	slowSuccessor = trouble{
		name: "kill -9 the leader right after a login; its successor's disk is slow", load: LoadOptions{Calm: true, Clients: 4},
		do: loseLeader,
	}
)

// loseLeader kills the leader before its followers learn that a login was committed. The next
// leader cannot write at first, and must serve no request until it can.
func loseLeader(t testing.TB, c *Cluster, w *Workload) {
	l := c.Leader(t)
	others := c.Others(l)
	late := c.Dial(t, "late", others[0])
	defer closeNow(late)
	for _, o := range others {
		o.stall(t)
		defer o.unstall()
	}
	l.Kill(t)
	began := Now()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for _, o := range others {
		wg.Go(func() {
			for ctx.Err() == nil {
				c.lookUp(ctx, "late", o)
				c.Wait(10 * time.Millisecond)
			}
		})
	}
	c.Wait(2 * time.Second)
	for _, o := range others {
		o.unstall()
	}
	wg.Wait()
	l.comeBack(t)
	w.AwaitServed(t, began, recoverWait)
}

func cutFollowerUnder(name string, ackDelay time.Duration) trouble {
	return trouble{
		name: name, load: LoadOptions{AckDelay: ackDelay, Clients: 15, Takeovers: 20},
		do: func(t testing.TB, c *Cluster, w *Workload) {
			c.AwaitSpread(t)
			c.Net.Isolate(c.Follower(t).Index)
			c.Wait(c.Timings.Lease * 3 / 2)
			c.Net.Heal()
			w.AwaitServed(t, Now(), recoverWait)
		},
	}
}
