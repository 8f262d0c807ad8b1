package main

import (
	"context"
	"imroute/node/client"
	"imroute/node/hold"
	"sync"
	"time"
)

var jobPayload = make([]byte, 128)

// jobTally describes the jobs that this instance has done since its turn began.
type jobTally struct {
	Done   int
	Opened time.Time // when the first id of a workerKind was opened, or zero
	Last   time.Time // when the last job ran, or zero
}

type jobCounter struct {
	mu    sync.Mutex
	tally jobTally
}

var jobs jobCounter

func (j *jobCounter) reset() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.tally = jobTally{}
}

func (j *jobCounter) noteOpen() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.tally.Opened.IsZero() {
		j.tally.Opened = time.Now()
	}
}

func (j *jobCounter) noteJob() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.tally.Done++
	j.tally.Last = time.Now()
}

func reportJobs(context.Context, hold.Instance, command) (report, error) {
	jobs.mu.Lock()
	defer jobs.mu.Unlock()
	return report{Jobs: jobs.tally}, nil
}

// workerKind has ids that only count their jobs.
func workerKind(prefix string) hold.Kind {
	return hold.Kind{Pattern: prefix + "*", Sync: &hold.Sync{}, Open: func(context.Context, *hold.Held) (hold.Handler, error) {
		jobs.noteOpen()
		return hold.Handler{Message: func(client.Message) { jobs.noteJob() }}, nil
	}}
}

func storeJob(ctx context.Context, n hold.Instance, c *command, id string) error {
	_, err := n.Send(ctx, id, jobPayload, c.options(client.Keep())...)
	return err
}

// recordBacklogKind leaves a kind whose only instance has stopped, so that its jobs wait for declareBacklogKind.
func recordBacklogKind(ctx context.Context, _ hold.Instance, c command) (report, error) {
	g, err := startGuest(ctx)
	if err != nil {
		return report{}, err
	}
	defer g.Close()
	return declareBacklogKind(ctx, g, c)
}

func declareBacklogKind(ctx context.Context, n hold.Instance, c command) (report, error) {
	return report{}, n.Declare(ctx, workerKind(c.Prefix))
}
