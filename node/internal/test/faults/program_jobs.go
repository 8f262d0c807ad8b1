package faults

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
	"imroute/node/internal/base/clock"
)

// jobPrefix begins the ids that get jobs.
const jobPrefix = "queued-"

// jobs checks that each stored job is done or set aside, unless it was cancelled before it began. Each id has one sender,
// which numbers its jobs. Nothing but these jobs opens the ids.
type jobs struct {
	discard func(ctx context.Context, id string) (admin.FailedCount, error)
	changes *atomic.Int64 // see Cluster.changes

	mu      sync.Mutex
	queues  map[string][]jobRecord // by id and number
	settled map[client.MessageState]int
	wrong   []Violation
}

type jobRecord struct {
	attempt   int // the latest
	completed bool
}

const (
	jobAttempts  = 3
	jobsAtOnce   = 10
	changesOfJob = 3 // in the store, at most: the message, its cancellation and the mark that it is done
	jobPause     = 20 * time.Millisecond
	jobsWait     = 2 * time.Minute // for the last jobs, after the load has ended
)

// The number of a job says what happens to it. The poisoned ones are few, because each degrades the cluster's health.
func jobIsPoisoned(number int) bool  { return number%50 == 4 }
func jobFailsOnce(number int) bool   { return number%20 == 7 }
func jobIsCancelled(number int) bool { return number%jobsAtOnce == jobsAtOnce-1 }

func (j *jobs) failLocked(format string, args ...any) {
	j.wrong = append(j.wrong, Violation{Check: "jobs", Text: fmt.Sprintf(format, args...)})
}

func (j *jobs) kind() hold.Kind {
	open := func(_ context.Context, h *hold.Held) (hold.Handler, error) {
		return hold.Handler{Message: func(m client.Message) {
			number, _ := strconv.Atoi(string(m.Payload))
			if err := j.attempt(h.ID().ID, number, m.Attempt); err != nil {
				m.Refuse(err)
			}
			time.Sleep(2 * jobPause)
		}}, nil
	}
	return hold.Kind{Pattern: jobPrefix + "*", Sync: &hold.Sync{MaxAttempts: jobAttempts}, Open: open, Idle: 300 * time.Millisecond}
}

func (j *jobs) attempt(id string, number, attempt int) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	job := &j.queues[id][number]
	if attempt <= job.attempt || attempt > jobAttempts {
		j.failLocked("%s: job %d has attempt %d after attempt %d", id, number, attempt, job.attempt)
	}
	if later := slices.IndexFunc(j.queues[id][number:], func(r jobRecord) bool { return r.attempt > 0 }); later > 0 {
		j.failLocked("%s: job %d first begins after job %d", id, number, number+later)
	}
	if job.attempt = attempt; jobIsPoisoned(number) || jobFailsOnce(number) && attempt == 1 {
		return errors.New("on purpose")
	}
	job.completed = true
	return nil
}

// send stores jobs for an id until ctx ends, some at a time. It follows each of them to its end, within finishing.
func (j *jobs) send(ctx, finishing context.Context, from *guest.Guest, id string) {
	until := func(number int, what string, step func(key string) error) bool {
		var err error
		for clock.Sleep(finishing, jobPause) {
			if err = step(fmt.Sprint(id, "/", number)); err == nil {
				return true
			}
		}
		j.mu.Lock()
		defer j.mu.Unlock()
		j.failLocked("%s: job %d was not %s: %v", id, number, what, err)
		return false
	}
	for first := 0; ctx.Err() == nil; first += jobsAtOnce {
		j.changes.Add(changesOfJob * jobsAtOnce)
		j.mu.Lock()
		j.queues[id] = append(j.queues[id], make([]jobRecord, jobsAtOnce)...)
		j.mu.Unlock()
		for number := first; number < first+jobsAtOnce; number++ {
			if !until(number, "stored", func(key string) error { return storeJob(finishing, from, id, key, number) }) {
				return
			}
		}
		for number := first; number < first+jobsAtOnce; number++ {
			if !until(number, "done or set aside", func(key string) error { return j.settle(finishing, from, id, key, number) }) {
				return
			}
		}
	}
}

func storeJob(ctx context.Context, from *guest.Guest, id, key string, number int) error {
	_, err := from.Send(ctx, id, []byte(strconv.Itoa(number)), client.KeepOnce(key))
	if err == nil && jobIsCancelled(number) {
		_ = from.CancelMessage(ctx, id, key) // its status tells the outcome
	}
	return err
}

// settle compares the end of a job with what its handlers have done. It returns an error while the job waits.
func (j *jobs) settle(ctx context.Context, from *guest.Guest, id, key string, number int) error {
	status, err := from.MessageStatus(ctx, id, key)
	if err == nil && status.State == client.MessageFailed {
		_, err = j.discard(ctx, id)
	}
	if err == nil && status.State == client.MessageWaiting {
		err = fmt.Errorf("it waits after %d attempts", status.Attempts)
	}
	if err != nil && wire.ErrorOf(err, wire.Unavailable).Code != wire.Gone {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	job := j.queues[id][number]
	switch j.settled[status.State]++; {
	case status.State == client.MessageDone && job.completed:
	case status.State == client.MessageFailed && status.Attempts == jobAttempts:
	case status.State == client.MessageCancelled && jobIsCancelled(number) && job.attempt == 0:
	default:
		j.failLocked("%s: job %d has the status %+v (%v), and its handlers report %+v", id, number, status, err, job)
	}
	return nil
}

func newJobs(c *Cluster) *jobs {
	discard := func(ctx context.Context, id string) (count admin.FailedCount, err error) {
		for _, n := range c.Nodes {
			soon, cancel := context.WithTimeout(ctx, time.Second)
			count, err = n.admin.DiscardFailed(soon, admin.FailedSelection{Client: id})
			if cancel(); err == nil {
				break
			}
		}
		return count, err
	}
	return &jobs{discard: discard, changes: &c.changes, queues: map[string][]jobRecord{}, settled: map[client.MessageState]int{}}
}

// runJobs starts two programs that share a queue of jobs. They outlast the workload until its last jobs have ended.
func (w *Workload) runJobs(t testing.TB, join []string) {
	t.Helper()
	checker := newJobs(w.c)
	w.programs.jobs = checker
	finishing, finish := context.WithCancel(context.WithoutCancel(w.ctx))
	var senders sync.WaitGroup
	var guests []*guest.Guest
	defer w.wg.Go(func() {
		<-w.ctx.Done()
		defer time.AfterFunc(jobsWait, finish).Stop()
		senders.Wait()
		finish()
		for _, g := range guests {
			g.Close()
		}
	})
	for i := range 2 {
		ctx, cancel := context.WithTimeout(w.ctx, startWait)
		g, err := guest.Start(ctx, guest.Config{Join: join, Cluster: programsCluster, Secret: programsSecret}, slog.New(slog.DiscardHandler))
		if err == nil {
			guests, err = append(guests, g), g.Declare(ctx, checker.kind())
		}
		if cancel(); err != nil {
			t.Fatal(err)
		}
		senders.Go(func() { checker.send(w.ctx, finishing, g, fmt.Sprint(jobPrefix, i)) })
	}
}

func (j *jobs) violations() []Violation {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.settled[client.MessageDone] == 0 || j.settled[client.MessageFailed] == 0 {
		j.failLocked("too little has happened: %v", j.settled)
	}
	return j.wrong
}
