package embedded

import (
	"flag"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

var longJobs = flag.Int("jobs", 1_000_000, "the jobs and the alarms of TestFinishedJobsLeaveNothing in the long tier")

// jobRunner makes the ops of a writer and of holders, by a clock of its own.
type jobRunner struct {
	t       *testing.T
	s       *State
	now     time.Time
	counter uint64
}

func (m *jobRunner) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *jobRunner) ask(q store.Query) (store.Reply, error) { return m.s.Ask(q, 0) }

func (m *jobRunner) apply(want wire.Code, ops []store.Op) []store.Answer {
	m.t.Helper()
	answers, err := m.s.Apply(m.s.Index()+1, m.now, ops)
	m.must(err)
	for i, a := range answers {
		if a.Code != want {
			m.t.Fatalf("an op of kind %d is answered %v, want %v", ops[i].Kind, a.Code, want)
		}
	}
	return answers
}

func (m *jobRunner) message(kind store.Kind, id string) store.Op {
	m.counter++
	return store.Op{
		Kind: kind, From: "shop", To: store.Address{Name: id}, Sender: 1, ID: m.counter, Payload: make([]byte, 100),
		Queueing: &store.Queueing{OfKind: true, ByProgram: true},
	}
}

// run stores jobs, and then begins and finishes them.
func (m *jobRunner) run(jobs []store.Op) {
	var ops []store.Op
	for i, a := range m.apply(wire.Stored, jobs) {
		id, name := wire.ClientID{ID: jobs[i].To.Name}, store.JobName{At: a.At, With: jobs[i].To}
		begin := store.Reservation{Holder: 1, Reserved: a.At, Begun: a.At}
		ops = append(ops, begin.Op(id), store.FinishOp(id, store.Finished{JobName: name}))
	}
	m.apply(wire.OK, ops)
	m.now = m.now.Add(time.Second)
}

const jobsAtOnce = 100

// runJobs gives each id ten jobs, of which every other one has a key.
func (m *jobRunner) runJobs(count int) {
	var jobs []store.Op
	for i := range count {
		o := m.message(store.Send, fmt.Sprint("order-", i/10))
		o.Queueing.Sent = m.now.UnixMilli()
		if i%2 == 0 {
			id := store.Job{To: o.To.Name, Key: o.ID, Plain: 1<<60 + o.ID, Digest: 2, Shared: true}.ID()
			o.Sender, o.ID, o.JobKey = id.Instance, id.Counter, id.Job
			o.Queueing.Key, o.Queueing.Digest = id.Queueing.Key, id.Queueing.Digest
		}
		if jobs = append(jobs, o); len(jobs) == jobsAtOnce {
			m.run(jobs)
			jobs = nil
		}
	}
}

// ringAlarms lets some ids schedule the same alarm again and again.
func (m *jobRunner) ringAlarms(firings int) {
	var scan store.ScheduleScan
	for range firings / jobsAtOnce {
		var schedules []store.Op
		for i := range jobsAtOnce {
			o := m.message(store.Schedule, fmt.Sprint("watchdog-", i))
			o.Scheduling = &store.Scheduling{Key: "tick", Due: m.now.UnixMilli(), Call: wire.Stamp{Caller: 1, Number: o.ID}, Holder: 1}
			schedules = append(schedules, o)
		}
		m.apply(wire.Stored, schedules)
		if due := m.lookForDue(&scan); len(due) == jobsAtOnce {
			m.run(due)
		} else {
			m.t.Fatalf("%d alarms are due", len(due))
		}
	}
}

func (m *jobRunner) lookForDue(scan *store.ScheduleScan) (due []store.Op) {
	for more := true; more; {
		found, err := scan.Look(m.ask, m.now, time.Second)
		m.must(err)
		m.apply(wire.OK, found.Cleanup)
		due, more = append(due, found.Messages...), found.More
	}
	return due
}

func (m *jobRunner) expire() {
	m.lookForDue(new(store.ScheduleScan))
	for expiries := new(store.Expiries); ; {
		ops, err := expiries.Look(m.ask, m.now)
		if m.must(err); len(ops) == 0 {
			return
		}
		m.apply(wire.OK, ops)
	}
}

// measure returns the rows of the state, and their bytes.
func (m *jobRunner) measure(when string) (rows, bytes int) {
	var err error
	for key, value := range m.s.rows([]byte{0}, []byte{0xff}, false, &err) {
		rows, bytes = rows+1, bytes+len(key)+len(value)
	}
	m.must(err)
	m.t.Logf("%s: %d rows with %d bytes, and %d bytes on the disk", when, rows, bytes, m.s.Size())
	return rows, bytes
}

func TestFinishedJobsLeaveNothing(t *testing.T) {
	count := 1000
	if tier.RunsLong() {
		count = *longJobs
	}
	s, err := OpenState(StateConfig{Dir: t.TempDir(), FS: vfs.Default, Log: slog.New(slog.DiscardHandler), Fatal: func(err error) { panic(err) }})
	m := &jobRunner{t: t, s: s, now: time.Date(2027, time.January, 9, 12, 0, 0, 0, time.UTC)}
	m.must(err)
	defer func() { m.must(s.Close()) }()
	m.apply(wire.OK, []store.Op{{Kind: store.Upgrade}})
	firstRows, firstBytes := m.measure("at first")

	timed := func(what string, work func()) {
		began := time.Now()
		work()
		m.measure(fmt.Sprintf("after %s, which took %v", what, time.Since(began).Round(time.Millisecond)))
	}
	timed("the jobs", func() { m.runJobs(count) })
	timed("the alarms", func() { m.ringAlarms(count) })
	m.now = m.now.Add(25 * time.Hour)
	timed("the expiry", m.expire)

	m.must(s.Free(t.Context()))
	if rows, bytes := m.measure("after a compaction"); rows > firstRows+10 || bytes > firstBytes+1000 {
		t.Errorf("the state has grown from %d rows with %d bytes to %d with %d", firstRows, firstBytes, rows, bytes)
	}
	wait.For(t, "the deletion of the former files", func() error {
		m.must(s.Free(t.Context()))
		if size := s.Size(); size > 1<<20 {
			return fmt.Errorf("%d bytes are on the disk: %v", size, s.db.Metrics())
		}
		return nil
	})
	m.measure("at last")
}
