package ownership

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// An operation that just misses a batch waits for that batch's whole round. This file avoids the two common
// cases: the other operations of the same client, and a login that follows a logout.

// gatherWait limits how long a batch waits for operations that were announced.
const gatherWait = 5 * time.Millisecond

func (p *proposer) gather() { p.gathering.Store(true) }

func (p *proposer) flush() {
	if p.gathering.Swap(false) {
		work.Wake(p.wake)
	}
}

// awaitGathered returns at once unless operations were announced.
func (p *proposer) awaitGathered() {
	if !p.gathering.Load() {
		return
	}
	over := time.NewTimer(gatherWait)
	defer over.Stop()
	for p.gathering.Load() {
		select {
		case <-p.wake:
		case <-over.C:
			p.gathering.Store(false)
			return
		}
	}
}

func needsAnswer(op operation) bool { return op.Kind != raftfsm.Unregister }

// batch is the operations of one entry of the log.
type batch struct {
	seq uint64
	ops []operation
}

// agree returns the state machine's answer to b. If b only unregisters, nobody needs that answer, so the next
// batch may follow at once. agree then replaces b with that one.
//
// The table applies batches only in the order of their numbers, so the success of the second proves that of the
// first. If the second arrives too early, it has no effect and is sent again.
func (p *proposer) agree(ctx context.Context, b *batch) (raftfsm.Result, error) {
	if slices.ContainsFunc(b.ops, needsAnswer) {
		return p.proposeBatch(ctx, b.seq, b.ops)
	}
	var result raftfsm.Result
	var err error
	first, done := *b, make(chan struct{})
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer close(done)
		result, err = p.proposeBatch(ctx, first.seq, first.ops)
	}()
	defer func() {
		cancel()
		<-done
	}()
	if !p.awaitUrgent(done) {
		return result, err
	}
	p.awaitGathered()
	b.seq++
	b.ops = p.takeQueued(b.seq)
	if r, err := p.proposeBatch(ctx, b.seq, b.ops); r.Code != wire.Refused {
		return r, err
	}
	<-done
	return p.proposeBatch(ctx, b.seq, b.ops)
}

// awaitUrgent returns true once a queued operation needs an answer, or false when done is closed.
func (p *proposer) awaitUrgent(done <-chan struct{}) (urgent bool) {
	for seen := 0; ; {
		p.locked(func() {
			urgent = slices.ContainsFunc(p.queue[seen:], needsAnswer)
			seen = len(p.queue)
		})
		if urgent {
			return true
		}
		select {
		case <-p.wake:
		case <-done:
			return false
		}
	}
}

// Gather announces several operations that should share a batch. The next batch waits for Flush or for
// a registration, but only for a moment. It does not block.
func (l *Incarnation) Gather() { l.proposer.gather() }

// Flush ends the wait that Gather began. It does not block.
func (l *Incarnation) Flush() { l.proposer.flush() }

// Agreed returns an index of the log that covers every operation whose answer was handed out.
func (l *Incarnation) Agreed() uint64 { return l.proposer.agreed.Load() }
