package faults

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
	"imroute/node/internal/base/clock"
)

// This file has the programs that do jobs. program_job_senders.go stores the jobs, and check_jobs.go has the rules.

// jobPrefix begins the ids that get jobs.
const jobPrefix = "queued-"

const (
	syncedKind   = jobPrefix + "synced-"
	plainKind    = jobPrefix + "plain-"   // has no Sync
	limitedKind  = jobPrefix + "limited-" // has jobAttempts
	heldWithSync = jobPrefix + "held"     // has Sync and no kind

	committingSuffix = "commits" // ends the ids whose handlers commit their jobs
)

// jobIDs are all ids that get jobs.
var jobIDs = []string{
	syncedKind + committingSuffix, plainKind + "returns", limitedKind + "returns",
	heldWithSync, syncedKind + "returns", plainKind + committingSuffix,
}

const (
	jobAttempts  = 3
	changesOfJob = 3 // in the store, at most: the message, its cancellation and the mark that it is done
	jobPause     = 20 * time.Millisecond
	jobsIdle     = 300 * time.Millisecond // after which an id is released
	longJob      = 7 * time.Second        // more than a move waits for the handler of a live message
	askedPause   = 2 * time.Second
	jobsWait     = 3 * time.Minute // for the last jobs, after the load has ended
)

// These begin the payloads of requests.
const (
	askForState  = "state"
	askForOwnJob = "store "
)

var errOnPurpose = errors.New("on purpose")

// declare gives a program its part in the kinds.
func (j *jobs) declare(ctx context.Context, at hold.Instance) error {
	for _, k := range []hold.Kind{
		{Pattern: syncedKind + "*", Sync: &hold.Sync{}},
		{Pattern: plainKind + "*"},
		{Pattern: limitedKind + "*", Sync: &hold.Sync{MaxAttempts: jobAttempts}},
	} {
		k.Open, k.Idle, k.Rebalance = j.open, jobsIdle, true
		if err := at.Declare(ctx, k); err != nil {
			return err
		}
	}
	return nil
}

func (j *jobs) open(ctx context.Context, h *hold.Held) (_ hold.Handler, err error) {
	w := &jobWorker{jobs: j, id: h.ID().ID, held: func() *hold.Held { return h }}
	if commitsJobs(w.id) {
		w.state, err = h.Load(ctx)
	}
	return hold.Handler{Message: w.handle}, err
}

func commitsJobs(id string) bool { return strings.HasSuffix(id, committingSuffix) }

// keepHolding takes the id heldWithSync whenever it is free, until ctx or the program ends.
func (j *jobs) keepHolding(ctx context.Context, at hold.Instance) {
	for clock.Sleep(ctx, jobPause) {
		taken := make(chan *hold.Held, 1)
		w := &jobWorker{jobs: j, id: heldWithSync, held: sync.OnceValue(func() *hold.Held { return <-taken })}
		h, err := at.HoldWhenFree(ctx, heldWithSync, hold.Handler{Sync: &hold.Sync{}, Message: w.handle})
		if taken <- h; err == nil {
			select {
			case <-h.Lost():
			case <-ctx.Done():
			}
		}
		select {
		case <-at.Done():
			return
		default:
		}
	}
}

// jobWorker is one holder of an id.
type jobWorker struct {
	jobs  *jobs
	id    string
	held  func() *hold.Held // returns nil if Hold has failed
	state []byte            // the numbers of the committed jobs, each followed by a space
}

func (w *jobWorker) handle(m client.Message) {
	text := string(m.Payload)
	if own, ok := strings.CutPrefix(text, askForOwnJob); ok {
		w.storeOwnJob(m, own)
		return
	}
	if text == askForState {
		m.Reply(w.state)
		return
	}
	number, _ := strconv.Atoi(text)
	plan, call := w.jobs.began(w.id, number, m, slices.Contains(strings.Fields(string(w.state)), text))
	err := plan.work(m.Context(), call)
	if err != nil {
		m.Refuse(err)
	}
	w.jobs.ended(w.id, number, m.Attempt, err, m.Context().Err() != nil)
	if err == nil && commitsJobs(w.id) {
		w.state = append(w.state, text+" "...)
		_ = w.held().Commit(m, w.state, nil) // after an error, the next holder loads the state
	}
}

func (w *jobWorker) storeOwnJob(m client.Message, text string) {
	number, _ := strconv.Atoi(text)
	h := w.held()
	if h == nil {
		m.Refuse(client.ErrUnavailable)
		return
	}
	if _, err := h.Send(m.Context(), w.id, []byte(text), client.KeepOnce(keyOfJob(w.id, number))); err != nil {
		m.Refuse(err)
		return
	}
	m.Reply(nil)
}

// jobConduct is what the handler does with a job.
type jobConduct string

const (
	succeeds         jobConduct = "succeeds"
	takesLong        jobConduct = "takes long"
	failsTwice       jobConduct = "fails twice"
	asksForPause     jobConduct = "asks for a pause"
	failsPermanently jobConduct = "fails permanently"
	alwaysFails      jobConduct = "always fails" // only with a limit of attempts
)

// work stands for the handler's work at a job, which it has got for the call-th time.
func (p jobPlan) work(ctx context.Context, call int) error {
	length := jobPause
	if p.conduct == takesLong && call == 1 {
		length = longJob
	}
	switch {
	case !clock.Sleep(ctx, length):
		return context.Cause(ctx)
	case p.conduct == alwaysFails, p.conduct == failsTwice && call <= 2:
		return errOnPurpose
	case p.conduct == asksForPause && call == 1:
		return client.RetryAfter(askedPause, errOnPurpose)
	case p.conduct == failsPermanently:
		return client.Permanent(errOnPurpose)
	}
	return nil
}

// runJobs starts two programs that share the jobs of some ids. They outlast the workload until its last jobs have ended.
func (w *Workload) runJobs(t testing.TB) {
	t.Helper()
	checker, join := newJobs(w.c), w.meshAddresses()
	w.programs.jobs = checker
	finishing, finish := context.WithCancel(context.WithoutCancel(w.ctx))
	var senders, operator sync.WaitGroup
	var guests []*guest.Guest
	defer w.wg.Go(func() {
		<-w.ctx.Done()
		defer time.AfterFunc(jobsWait, finish).Stop()
		senders.Wait()
		finish()
		operator.Wait()
		for _, g := range guests {
			g.Close()
		}
	})
	for _, id := range jobIDs[:2] {
		ctx, cancel := context.WithTimeout(w.ctx, startWait)
		g, err := guest.Start(ctx, guest.Config{Join: join, Cluster: programsCluster, Secret: programsSecret}, slog.New(slog.DiscardHandler))
		if err == nil {
			guests, err = append(guests, g), checker.declare(ctx, g)
		}
		if cancel(); err != nil {
			t.Fatal(err)
		}
		sender := checker.newSender(t, g, id)
		senders.Go(func() { sender.run(w.ctx, finishing) })
	}
	operator.Go(func() { checker.operate(finishing) })
}

func keyOfJob(id string, number int) string { return fmt.Sprint(id, "/", number) }
