package ownership

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// Every login and logout changes the routing table, and so needs a round of Raft. To share that cost, this file
// collects the operations of one incarnation and proposes them to the leader in batches.

// operation is one change of the table, as part of a batch.
type operation struct {
	raftfsm.Op
	holder Holder      // of a Register
	answer chan answer // of a Register; capacity 1, answered exactly once

	told func(raftfsm.OpResult, error) // of a Join or Leave; called exactly once, must not block
}

// answer is the state machine's answer to a registration.
type answer struct {
	raftfsm.OpResult
	tookOver bool  // a holder of another client program was closed here for this login
	err      error // the incarnation ended before the operation was answered
}

func (op *operation) fail(err error) {
	if op.answer != nil {
		op.answer <- answer{err: err}
	}
	if op.told != nil {
		op.told(raftfsm.OpResult{}, err)
	}
}

// proposer brings the operations of one incarnation to the leader. One batch is in flight while the
// next one fills; agree has the exception.
//
// A batch whose outcome is unknown is sent again unchanged, until it is answered or
// the incarnation ends. The state machine answers a copy as it answered the original.
type proposer struct {
	node        wire.NodeID
	incarnation wire.Incarnation
	propose     proposeFunc
	wake        chan struct{} // capacity 1

	gathering atomic.Bool   // see awaitGathered
	agreed    atomic.Uint64 // like index, but set before the holders get their answers

	mu     sync.Mutex
	queue  []operation
	flying []operation // operations of the batches in flight
	// number of the batch whose holders do not all have their answers yet; 0: none
	inflight uint64
	index    uint64          // log index of the last answered batch
	refused  []wire.ClientID // ids that a Revoke gave up while the batch was in flight
	ended    error           // set when the incarnation is over
}

func newProposer(node wire.NodeID, incarnation wire.Incarnation, propose proposeFunc) *proposer {
	return &proposer{node: node, incarnation: incarnation, propose: propose, wake: make(chan struct{}, 1)}
}

// proposeFunc returns once the state machine has answered, or ctx has ended.
type proposeFunc func(ctx context.Context, cmd *raftfsm.Command) (raftfsm.Result, error)

// add queues an operation. The queue needs no limit of its own: it holds at most one operation for
// each holder and each topic. After the end of the incarnation the operation fails at once.
func (p *proposer) add(op operation) { p.addIf(op, nil) }

// addIf is add, unless may returns false. No other operation is queued between the two. may can be nil.
func (p *proposer) addIf(op operation, may func() bool) bool {
	p.mu.Lock()
	if may != nil && !may() {
		p.mu.Unlock()
		return false
	}
	ended := p.ended
	if ended == nil {
		p.queue = append(p.queue, op)
	}
	p.mu.Unlock()
	if ended != nil {
		op.fail(ended)
		return true
	}
	if op.Kind == raftfsm.Register {
		p.gathering.Store(false)
	}
	work.Wake(p.wake)
	return true
}

// locked runs f while no batch starts or ends.
func (p *proposer) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

// together runs decide and queues the operation that it returns, if any, in one step. No batch
// starts or ends in between, and no Revoke removes a holder. The operation must not want an answer.
func (p *proposer) together(decide func() *operation) {
	p.mu.Lock()
	op := decide()
	if op != nil && p.ended == nil {
		p.queue = append(p.queue, *op)
	}
	p.mu.Unlock()
	if op != nil {
		work.Wake(p.wake)
	}
}

// whenIdle is together for an id without operations in flight. No operation of the id is queued or
// in flight, and this node's table, which has applied index, holds every answer. The result tells
// whether decide ran.
func (p *proposer) whenIdle(id wire.ClientID, applied uint64, decide func() *operation) (idle bool) {
	p.together(func() *operation {
		if applied < p.index {
			return nil
		}
		for _, ops := range [][]operation{p.flying, p.queue} {
			for i := range ops {
				if ops[i].Client == id {
					return nil
				}
			}
		}
		idle = true
		return decide()
	})
	return idle
}

// run proposes until ctx ends or the incarnation is over. It then fails the remaining operations
// and returns the cause.
//
// answered gives the holders of a batch the state machine's answers. forget then learns which
// refusals no answer can concern any more.
func (p *proposer) run(ctx context.Context, answered func([]operation, raftfsm.Result), forget func(seq uint64, ids []wire.ClientID)) error {
	var err error
	for b := (batch{seq: 1}); err == nil; b = (batch{seq: b.seq + 1}) {
		if b.ops, err = p.take(ctx, b.seq); err != nil {
			break
		}
		var r raftfsm.Result
		if r, err = p.agree(ctx, &b); err != nil {
			for i := range b.ops {
				b.ops[i].fail(err)
			}
			break
		}
		p.agreed.Store(r.Index)
		answered(b.ops, r)
		var refused []wire.ClientID
		p.locked(func() {
			refused = p.refused
			p.refused, p.inflight, p.flying, p.index = nil, 0, nil, max(p.index, r.Index)
		})
		forget(b.seq, refused)
		// Let other goroutines add their operations first. An operation that misses the batch waits
		// for a whole round.
		runtime.Gosched()
	}
	var left []operation
	p.locked(func() {
		left = p.queue
		p.queue, p.flying, p.ended = nil, nil, err
	})
	for i := range left {
		left[i].fail(err)
	}
	return err
}

func (p *proposer) proposeBatch(ctx context.Context, seq uint64, ops []operation) (raftfsm.Result, error) {
	if ctx.Err() != nil { // the rows must end with the incarnation, or no message would wait for their clients
		return raftfsm.Result{}, context.Cause(ctx)
	}
	cmd := &raftfsm.Command{
		Kind: raftfsm.KindBatch, Node: p.node, Incarnation: p.incarnation, Seq: seq, Ops: make([]raftfsm.Op, len(ops)),
	}
	for i := range ops {
		cmd.Ops[i] = ops[i].Op
	}
	r, err := p.propose(ctx, cmd)
	if err != nil {
		return r, err
	}
	if r.Code != wire.OK || len(r.Ops) != len(ops) {
		return r, wire.Errorf(wire.BadIncarnation, "batch %d of incarnation %d: %s %s", seq, p.incarnation, r.Code, r.Text)
	}
	return r, nil
}

// take waits for operations and puts them in flight as batch seq.
func (p *proposer) take(ctx context.Context, seq uint64) (ops []operation, err error) {
	for {
		p.awaitGathered()
		if ops = p.takeQueued(seq); len(ops) > 0 {
			return ops, nil
		}
		select {
		case <-p.wake:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// takeQueued is take without the wait.
func (p *proposer) takeQueued(seq uint64) []operation {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := min(len(p.queue), raftfsm.MaxOps)
	if n == 0 {
		return nil
	}
	ops := p.queue[:n:n]
	if p.queue = p.queue[n:]; len(p.queue) == 0 {
		p.queue = nil
	}
	p.inflight = seq
	if p.flying == nil {
		p.flying = ops
	} else {
		p.flying = append(p.flying, ops...)
	}
	return ops
}
