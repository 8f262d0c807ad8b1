package route

import (
	"context"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/raftfsm"
)

// The clients of a dead node can log in again only after its incarnation has ended. That is also the moment
// at which their messages look for them, so these wait a little before they end as offline.

const (
	// returnWait is how long after the end of an incarnation its clients are expected back.
	returnWait = 2 * time.Second
	// proofTime is the part of a message's time-out that is kept for the read that proves it offline.
	proofTime = 250 * time.Millisecond
	// A queue checks the local table after returnPoll, plus pollCost for each queue of the node. So a crowd
	// of them leaves the processor to the logins.
	returnPoll = 5 * time.Millisecond
	pollCost   = 50 * time.Microsecond
)

// returning has the clients of the incarnations that have ended within returnWait.
type returning struct {
	mu     sync.RWMutex
	byNode map[wire.NodeID]*formerClients
	byID   map[wire.ClientID]time.Duration // see Expect
}

type formerClients struct {
	has   func(wire.ClientID) bool
	until time.Duration
}

// Ending is raftfsm.FSMConfig.Ending.
func (r *Router) Ending(e *raftfsm.Ending) {
	if !e.Orderly {
		r.expired.note(e.Node, e.Incarnation)
	}
	if e.Node == r.Self || r.Life() != nil { // otherwise the node is starting, and replays an old entry
		r.returning.expect(e.Node, e.Held)
	}
}

func (rs *returning) expect(node wire.NodeID, has func(wire.ClientID) bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.byNode == nil {
		rs.byNode = map[wire.NodeID]*formerClients{}
	}
	until := clock.Now() + returnWait
	rs.byNode[node] = &formerClients{has, until}
	time.AfterFunc(returnWait, func() { // frees the old pages of the table
		rs.mu.Lock()
		defer rs.mu.Unlock()
		if c := rs.byNode[node]; c != nil && c.until == until {
			delete(rs.byNode, node)
		}
	})
}

// Expect makes messages wait for the successor of a program that is giving up an id.
func (r *Router) Expect(id wire.ClientID) {
	rs := &r.returning
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.byID == nil {
		rs.byID = map[wire.ClientID]time.Duration{}
	}
	until := clock.Now() + returnWait
	rs.byID[id] = until
	time.AfterFunc(returnWait, func() {
		rs.mu.Lock()
		defer rs.mu.Unlock()
		if rs.byID[id] == until {
			delete(rs.byID, id)
		}
	})
}

// until returns the time up to which an id is expected back, or 0.
func (rs *returning) until(id wire.ClientID) (until time.Duration) {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	until = rs.byID[id]
	for _, c := range rs.byNode {
		if c.until > until && c.has(id) {
			until = c.until
		}
	}
	return until
}

// absent follows a linearizable read at index that found no recipient. It ends the messages that cannot wait
// for the recipient's return, and returns when the others should be located again.
func (q *retryQueue) absent(r *Router, batch []*inFlight, index uint64) {
	to := wire.ClientID{Tenant: q.pair.tenant, ID: q.pair.to}
	until, waiting := r.expectedUntil(to, batch, index), false
	now := clock.Now()
	for _, f := range batch {
		last := min(until, f.deadline-proofTime)
		if last <= now || f.m.Ack == wire.AckNone && r.inFlight.inDoubt(f) { // the latter must not be sent twice
			r.notFound(f)
		} else {
			until, waiting = last, true
		}
	}
	for waiting {
		pause := returnPoll + time.Duration(r.retries.n.Load())*pollCost
		select {
		case <-q.changed: // a new message may have less time
			return
		case <-time.After(min(pause, until-clock.Now())):
		}
		_, back := r.Table.Lookup(to)
		back = back || to.User() == to.ID && len(r.Table.Devices(to, nil)) > 0
		waiting = !back && clock.Now() < until
	}
}

// expectedUntil returns the time up to which a batch waits for its recipient, or 0.
func (r *Router) expectedUntil(to wire.ClientID, batch []*inFlight, index uint64) time.Duration {
	if r.blocked(&batch[0].m) || r.retries.n.Load() > maxTasks/2 { // the rest is for messages that can move
		return 0
	}
	route, stale := r.Table.Lookup(to)
	if stale && (!r.near(route.Node) || slices.ContainsFunc(batch, r.inFlight.inDoubt)) {
		// The leader may have ended an incarnation that still lives in the local table.
		ctx, cancel := context.WithTimeout(r.ctx, min(proofTime, latest(batch)-proofTime-clock.Now()))
		defer cancel()
		_ = r.Table.WaitApplied(ctx, index) // after an error the messages do not wait
	}
	return r.returning.until(to)
}
