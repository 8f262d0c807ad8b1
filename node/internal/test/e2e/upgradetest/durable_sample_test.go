package upgradetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/base/system"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// Release 0.10.0 wrote these samples. testdata/formats/write_durable.go and freeze-durable.sh have the story.
const durableSamples = formats + "10/durable/"

func TestFrozenDurableFolder(t *testing.T) {
	eachAge(t, func(t *testing.T, host *system.Host) *running {
		return start(t, durableConfig(unzip(t, durableSamples+"embedded.zip").data(), host))
	})
}

func TestFrozenDurableDump(t *testing.T) {
	tier.Long(t, "starts PostgreSQL")
	eachAge(t, func(t *testing.T, host *system.Host) *running {
		cfg := durableConfig(unzip(t, durableSamples+"postgres.zip").data(), host)
		cfg.Store = databaseWith(t, durableSamples+"postgres.sql")
		return start(t, cfg)
	})
}

func TestFrozenDurableBackup(t *testing.T) {
	eachAge(t, func(t *testing.T, host *system.Host) *running {
		return startRestored(t, durableConfig(t.TempDir(), host), durableSamples+"backup")
	})
}

func durableConfig(data string, host *system.Host) node.Config {
	cfg := config(data)
	cfg.Dev, cfg.Host = true, host
	cfg.Timings = node.Timings{} // those of the sample
	return cfg
}

// eachAge opens a sample on a machine whose clock shows a fixed time after the sample was written, so the result never
// depends on today's date. At both ages, the schedules "soon" are overdue and the schedules "late" are not.
func eachAge(t *testing.T, open func(*testing.T, *system.Host) *running) {
	t.Parallel()
	text, err := os.ReadFile(durableSamples + "written.txt")
	check(t, err)
	written, err := time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
	check(t, err)
	const keysLast = 24 * time.Hour
	for name, age := range map[string]time.Duration{"after two hours": 2 * time.Hour, "after a year": 365 * 24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shift := time.Until(written.Add(age))
			r := open(t, &system.Host{Now: func() time.Time { return time.Now().Add(shift) }})
			d := &durable{running: r, api: r.as(""), remembersKeys: age < keysLast, ran: map[string][]string{}}
			wait.For(t, "the store", func() error { // a database still has the heartbeat of the killed node
				_, err := d.api.FailedMessages(t.Context(), admin.FailedSelection{}, "", 1)
				return err
			})
			_, err := d.api.RaiseFeatureLevel(t.Context())
			check(t, err)

			d.hasStates()
			d.hasReplies()
			d.hasJobs()
			d.runsWaitingJobs()
			d.retriesSetAsideJobs()
			d.repeatsNothingWithoutSync()
			d.hasSchedules()
		})
	}
}

// durable is the next version of the sample's program, whose jobs all succeed.
type durable struct {
	*running
	api           *admin.Client
	remembersKeys bool

	mu  sync.Mutex
	ran map[string][]string // the jobs of each id, in the order of their handling
}

// queues have a job in each state: an id of a kind with Sync, and an id that was held with Sync.
var queues = []string{"order-1", "printer"}

func (d *durable) hasStates() {
	for id, want := range map[string]string{
		"small":     "\x00\xff\xfe",
		"large":     strings.Repeat("0123456789abcdef", 4096),
		"car/modem": "grüß dich",
		"emptied":   "",
	} {
		h, err := d.Hold(d.t.Context(), id, node.Handler{Message: func(node.Message) {}})
		check(d.t, err)
		for _, next := range []string{"saved again", ""} {
			state, err := h.Load(d.t.Context())
			check(d.t, err)
			same(d.t, "the state of "+id, string(state), want)
			check(d.t, h.Save(d.t.Context(), []byte(next)))
			want = next
		}
	}
}

func (d *durable) hasReplies() {
	t := d.t
	check(t, d.Declare(t.Context(), node.Kind{Pattern: "counter-*", Open: openCounter}))
	if d.remembersKeys {
		same(t, "the reply to the first key", d.request("counter-keyed", "add", client.KeepOnce("first")), "counted to 1")
		same(t, "the reply to the third key", d.request("counter-keyed", "add", client.KeepOnce("third")), "counted to 3")
		reply, err := d.api.Request(t.Context(), admin.Request{To: "counter-http", Payload: new("add"), Key: "first", TimeoutMS: 60_000})
		check(t, err)
		payload, err := reply.Bytes()
		check(t, err)
		same(t, "the reply to the back end's key", string(payload), "counted to 1")
	}
	for id, count := range map[string]int{"counter-keyed": 3, "counter-keyless": 1, "counter-http": 2} {
		same(t, "a new call of "+id, d.request(id, "add", client.KeepOnce("new")), fmt.Sprint("counted to ", count+1))
	}
}

func openCounter(ctx context.Context, h *node.Held) (node.Handler, error) {
	state, err := h.Load(ctx)
	n, _ := strconv.Atoi(string(state)) // a new counter has no state
	return node.Handler{Message: func(m node.Message) {
		n++
		_ = h.Commit(m, []byte(strconv.Itoa(n)), fmt.Append(nil, "counted to ", n)) // the caller gets the error
	}}, err
}

// hasJobs checks what senders and operators see before any id has a holder.
func (d *durable) hasJobs() {
	const failure = "the bank is down"
	for _, id := range queues {
		d.hasStatus(id, "set-aside", client.MessageStatus{State: client.MessageFailed, Attempts: 4, Error: failure})
		d.hasStatus(id, "retrying", client.MessageStatus{State: client.MessageWaiting, Attempts: 3, Error: failure})
		d.hasStatus(id, "waiting", client.MessageStatus{State: client.MessageWaiting})
		status, err := d.api.MessageStatus(d.t.Context(), admin.KeyedMessage{To: id, Key: id + "/from-api"})
		check(d.t, err)
		same(d.t, "the back end's job for "+id, status.State, string(client.MessageWaiting))
		if d.remembersKeys {
			d.hasStatus(id, "done", client.MessageStatus{State: client.MessageDone})
			d.hasStatus(id, "cancelled", client.MessageStatus{State: client.MessageCancelled})
			d.store(id, "done") // the retries of a sender add no job
			d.store(id, "waiting")
			d.store(id, "cancelled")
		}
	}
	d.hasStatus("export-1", "interrupted", client.MessageStatus{State: client.MessageWaiting, Attempts: 1})
	same(d.t, "the failed jobs", d.failed(), []string{
		"order-1: 4 attempts, " + failure, "order-failed: 4 attempts, " + failure, "printer: 4 attempts, " + failure,
	})
}

// runsWaitingJobs calls no id of a kind before its jobs have run.
func (d *durable) runsWaitingJobs() {
	t := d.t
	for _, pattern := range []string{"order-*", "export-*"} {
		check(t, d.Declare(t.Context(), node.Kind{Pattern: pattern, Sync: &node.Sync{}, Open: d.openOrder}))
	}
	for _, id := range []string{"printer", "mailer"} {
		_, err := d.Hold(t.Context(), id, node.Handler{Sync: &node.Sync{}, Message: func(m node.Message) { d.note(id, m) }})
		check(t, err)
	}
	queue := []string{"retrying", "waiting", "waiting-later", "from-api", "from-ann"}
	want := map[string][]string{
		"order-1":         queue,
		"printer":         queue,
		"mailer":          {"from-order"},
		"export-1":        {"interrupted"},
		"order-new":       {"waiting", "waiting-later"},
		"order-alarm":     {"alarm"},
		"order-scheduled": {"soon", "reminder"},
		"order-done":      nil,
		"order-failed":    nil,
	}
	for id, jobs := range want {
		wait.For(t, "the jobs of "+id, func() error {
			if ran := d.jobsOf(id); len(ran) < len(jobs) {
				return fmt.Errorf("it has run %q of %q", ran, jobs)
			}
			return nil
		})
		same(t, "the jobs of "+id, d.runBefore(id, "last"), jobs)
	}
	same(t, "the state of order-1", d.request("order-1", "read"), "done;done-later;"+strings.Join(queue, ";")+";last;")
	same(t, "the state of order-done", d.request("order-done", "read"), "done;sent;last;")
	for _, id := range queues {
		d.awaitDone(id, "retrying")
		d.awaitDone(id, "waiting-later")
	}
}

func (d *durable) retriesSetAsideJobs() {
	t := d.t
	discarded, err := d.api.DiscardFailed(t.Context(), admin.FailedSelection{Client: "order-failed"})
	check(t, err)
	same(t, "discarded", discarded, admin.FailedCount{Count: 1})
	retried, err := d.api.RetryFailed(t.Context(), admin.FailedSelection{Prefix: new("")})
	check(t, err)
	same(t, "retried", retried, admin.FailedCount{Count: 2})
	for _, id := range queues {
		d.awaitDone(id, "set-aside")
		same(t, "the jobs of "+id, d.runBefore(id, "after the retry"), []string{"set-aside"})
	}
	same(t, "the jobs of order-failed", d.runBefore("order-failed", "after the discard"), nil)
	same(t, "the failed jobs", d.failed(), nil)
}

// repeatsNothingWithoutSync checks a kind without Sync. Release 0.10.0 has not recorded which stored messages such a
// kind has received, so it is left open whether the others run. Those that it has handled must not.
func (d *durable) repeatsNothingWithoutSync() {
	check(d.t, d.Declare(d.t.Context(), node.Kind{Pattern: "plain-*", Open: d.openOrder}))
	for _, id := range []string{"plain-1", "plain-new"} {
		d.request(id, "read")
		if ran := d.runBefore(id, "last"); len(ran) > 0 {
			same(d.t, "the jobs of "+id, ran, []string{"waiting", "waiting-later"})
		}
		if d.remembersKeys {
			d.hasStatus(id, "cancelled", client.MessageStatus{State: client.MessageCancelled})
		}
	}
}

func (d *durable) hasSchedules() {
	t := d.t
	for sender, want := range map[string]string{"node:all": "soon", "ann": "reminder"} {
		var got []string
		wait.For(t, "bob's message from "+sender, func() error {
			page, err := d.api.Messages(t.Context(), admin.ConversationRef{User: "bob", Kind: wire.ToUser, With: sender}, admin.MessageQuery{})
			for _, m := range page.Messages {
				got = append(got, *m.Payload)
			}
			if err == nil && got == nil {
				err = errors.New("the conversation is empty")
			}
			return err
		})
		same(t, "bob's messages from "+sender, got, []string{want})
	}
	for _, id := range []string{"order-scheduled", "plain-scheduled", "bob"} {
		for key, waiting := range map[string]uint32{"late": 1, "removed": 0} {
			result, err := d.Send(t.Context(), id, nil, client.Unschedule(key))
			check(t, err)
			same(t, fmt.Sprintf("the schedules %q of %s", key, id), uint32(result.Count), waiting)
		}
	}
}

// openOrder adds the name of each job to the state, with which it answers the request "read".
func (d *durable) openOrder(ctx context.Context, h *node.Held) (node.Handler, error) {
	state, err := h.Load(ctx)
	return node.Handler{Message: func(m node.Message) {
		if string(m.Payload) == "read" {
			m.Reply(state)
			return
		}
		state = fmt.Appendf(state, "%s;", m.Payload)
		if err := h.Commit(m, state, nil); err != nil {
			d.t.Errorf("%s commits %s: %v", h.ID().ID, m.Payload, err)
		}
		d.note(h.ID().ID, m)
	}}, err
}

func (d *durable) note(id string, m node.Message) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ran[id] = append(d.ran[id], string(m.Payload))
}

func (d *durable) jobsOf(id string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.ran[id])
}

// runBefore stores a further job, and returns those that the id has run before it, since the previous call. Jobs run in
// order, so no older one is still to come.
func (d *durable) runBefore(id, last string) (jobs []string) {
	d.t.Helper()
	d.store(id, last)
	wait.For(d.t, fmt.Sprintf("the job %q of %s", last, id), func() error {
		if ran := d.jobsOf(id); !slices.Contains(ran, last) {
			return fmt.Errorf("it has run %q", ran)
		}
		return nil
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	ran := d.ran[id]
	delete(d.ran, id)
	return append(jobs, ran[:len(ran)-1]...)
}

func (d *durable) store(id, job string) {
	d.t.Helper()
	_, err := d.Send(d.t.Context(), id, []byte(job), client.KeepOnce(id+"/"+job))
	check(d.t, err)
}

func (d *durable) request(id, payload string, opts ...client.SendOption) string {
	d.t.Helper()
	reply, err := d.Request(d.t.Context(), client.ToClient(id), []byte(payload), append(opts, client.WithTimeout(time.Minute))...)
	check(d.t, err)
	return string(reply.Payload)
}

func (d *durable) hasStatus(id, job string, want client.MessageStatus) {
	d.t.Helper()
	got, err := d.MessageStatus(d.t.Context(), id, id+"/"+job)
	if got.Seq = 0; err != nil || got != want {
		d.t.Errorf("the job %q of %s has the status %+v (%v), want %+v", job, id, got, err, want)
	}
}

func (d *durable) awaitDone(id, job string) {
	d.t.Helper()
	wait.For(d.t, fmt.Sprintf("the job %q of %s to be done", job, id), func() error {
		status, err := d.MessageStatus(d.t.Context(), id, id+"/"+job)
		if err == nil && status.State != client.MessageDone {
			err = fmt.Errorf("its status is %+v", status)
		}
		return err
	})
}

func (d *durable) failed() (jobs []string) {
	d.t.Helper()
	page, err := d.api.FailedMessages(d.t.Context(), admin.FailedSelection{}, "", 100)
	check(d.t, err)
	for _, m := range page.Messages {
		jobs = append(jobs, fmt.Sprintf("%s: %d attempts, %s", m.Client, m.Attempts, m.Error))
	}
	return jobs
}
