package topic

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// This file finds out when all nodes know the topics that this node has joined.
//
// A publisher reads only the table of its own node, and never asks the leader. So a subscription
// may be confirmed only once every node has applied it, or has lost its lease. Subscriptions are
// far rarer than messages, and all that wait share one round of questions.

// JoinsConfig is what Joins works with. All fields are required.
type JoinsConfig struct {
	Incarnation Proposer
	Table       Table
	Quorum      Quorum
	Cluster     Cluster
}

// Proposer brings operations to the table; *ownership.Incarnation implements it.
type Proposer interface {
	Propose(op raftfsm.Op, answered func(raftfsm.OpResult, error)) // see the type Propose
	// Agreed returns an index that covers every operation that Propose has begun to answer. It never falls.
	Agreed() uint64
}

// Table is this node's copy of the state machine; *raftfsm.FSM implements it.
type Table interface {
	Applied() uint64
	Nodes() []raftfsm.Node
}

// Quorum reaches the leader and the other nodes; *quorum.Client implements it.
type Quorum interface {
	Propose(context.Context, *raftfsm.Command) (raftfsm.Result, error)
	Ask(ctx context.Context, to wire.NodeID, kind wire.CallKind, request, reply any) error
}

// Cluster waits for all nodes; *api.Service implements it.
type Cluster interface {
	// Everywhere returns once each node has applied an index or has lost its lease.
	Everywhere(ctx context.Context, index uint64) error
}

const (
	// roundTimeout is longer than it takes to end a dead node's incarnation.
	roundTimeout = 30 * time.Second
	// groupTimeout limits the wait of a group's join, which must not depend on other nodes.
	groupTimeout = 250 * time.Millisecond
	maxWaiting   = 1 << 20
)

// Joins follows the joins of one incarnation. Its Run must run too. All methods are safe for
// concurrent use.
type Joins struct {
	cfg  JoinsConfig
	wake chan struct{} // capacity 1

	agreed atomic.Uint64 // the index of the last join; answers come one at a time
	known  atomic.Uint64 // an index that all nodes have applied

	mu         sync.Mutex
	waiting    []func(*wire.Error)
	ended      bool
	publishers bool
	checked    uint64 // one more than the index at which publishers was read
}

// NewJoins returns the Joins of an incarnation that has joined nothing.
func NewJoins(cfg JoinsConfig) *Joins { return &Joins{cfg: cfg, wake: make(chan struct{}, 1)} }

// Propose is Proposer.Propose for the incarnation's topics. Where clients publish, it also holds back
// the answer to the join of a group for a moment, so that a member that has joined gets their
// messages as a subscriber does.
func (j *Joins) Propose(op raftfsm.Op, answered func(raftfsm.OpResult, error)) {
	if !Awaited(op) {
		j.cfg.Incarnation.Propose(op, answered)
		return
	}
	group := op.Topic.Kind == wire.TopicGroup
	j.cfg.Incarnation.Propose(op, func(res raftfsm.OpResult, err error) {
		if err != nil || res.Code != raftfsm.OpOK {
			answered(res, err)
			return
		}
		j.agreed.Store(j.cfg.Incarnation.Agreed())
		if !group || !j.hasPublishers() {
			answered(res, nil)
			return
		}
		answer := sync.OnceFunc(func() { answered(res, nil) })
		late := time.AfterFunc(groupTimeout, answer)
		j.Await(func(*wire.Error) {
			late.Stop()
			answer()
		})
	})
}

func (j *Joins) hasPublishers() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if now := j.cfg.Table.Applied() + 1; now != j.checked {
		j.publishers, j.checked = HasPublishers(j.cfg.Table), now
	}
	return j.publishers
}

var (
	errEnded = wire.Errorf(wire.Unavailable, "this node has lost its lease")
	errFull  = wire.Errorf(wire.Busy, "too many subscriptions wait for the other nodes")
)

// Await calls done once, when all nodes know the joins that were answered before the call. That may
// be at once. done must not block.
func (j *Joins) Await(done func(*wire.Error)) {
	if j.agreed.Load() <= j.known.Load() {
		done(nil)
	} else if why := j.add(done); why != nil {
		done(why)
	}
}

// Wait is Await for a caller that may block.
func (j *Joins) Wait(ctx context.Context) error {
	done := make(chan *wire.Error, 1)
	j.Await(func(why *wire.Error) { done <- why })
	select {
	case why := <-done:
		if why != nil {
			return why
		}
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (j *Joins) add(done func(*wire.Error)) *wire.Error {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.ended:
		return errEnded
	case len(j.waiting) >= maxWaiting:
		return errFull
	}
	j.waiting = append(j.waiting, done)
	work.Wake(j.wake)
	return nil
}

// Run asks the nodes until ctx ends. Then it answers all that wait.
func (j *Joins) Run(ctx context.Context) {
	for ended := false; !ended; {
		select {
		case <-j.wake:
		case <-ctx.Done():
			ended = true
		}
		j.mu.Lock()
		waiting := j.waiting
		j.waiting, j.ended = nil, ended
		j.mu.Unlock()
		why := errEnded
		if !ended && len(waiting) > 0 {
			why = j.round(ctx)
		}
		for _, done := range waiting {
			done(why)
		}
	}
}

func (j *Joins) round(ctx context.Context) *wire.Error {
	agreed := j.agreed.Load()
	if agreed <= j.known.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	var nudge sync.WaitGroup
	defer nudge.Wait()
	defer cancel()
	nudge.Go(func() { j.nudge(ctx) })
	if err := j.cfg.Cluster.Everywhere(ctx, agreed); err != nil {
		return wire.Errorf(wire.Unavailable, "not all nodes have confirmed the subscription: %v", err)
	}
	j.known.Store(agreed)
	return nil
}

// nudge adds an entry to the log. Without one, followers learn of a commit up to 100 ms later.
func (j *Joins) nudge(ctx context.Context) {
	if !j.hasPublishers() { // otherwise the leader has added an entry, a round trip sooner
		_, _ = j.cfg.Quorum.Propose(ctx, &raftfsm.Command{Kind: raftfsm.KindNoop}) // it only saves time
	}
}
