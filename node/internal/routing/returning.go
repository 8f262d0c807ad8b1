package routing

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/idindex"
	"imroute/raftfsm"
)

// When a node dies, its clients can log in elsewhere only after its incarnation has ended. At that same moment, the
// messages that were waiting for these clients look them up again, and would find them offline. This file makes those
// messages wait briefly, so that the clients have time to log in.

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

	nodes atomic.Int32 // len(byNode), which spares most messages the lock
}

type formerClients struct {
	has   func(wire.ClientID) bool
	until time.Duration

	ending *raftfsm.Ending
	all    func() *idindex.Index[wire.ClientID] // reads the former table once
}

func (rs *returning) expect(e *raftfsm.Ending) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.byNode == nil {
		rs.byNode = map[wire.NodeID]*formerClients{}
	}
	node, until := e.Node, clock.Now()+returnWait
	all := sync.OnceValue(func() *idindex.Index[wire.ClientID] {
		var ids idindex.Index[wire.ClientID]
		for _, id := range e.Clients() {
			ids.Add(id, 0, id)
		}
		return &ids
	})
	rs.byNode[node] = &formerClients{has: e.Held, until: until, ending: e, all: all}
	rs.nodes.Store(int32(len(rs.byNode)))
	time.AfterFunc(returnWait, func() { // frees the old pages of the table
		rs.mu.Lock()
		defer rs.mu.Unlock()
		if c := rs.byNode[node]; c != nil && c.until == until {
			delete(rs.byNode, node)
			rs.nodes.Store(int32(len(rs.byNode)))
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

// Expects reports whether messages to an id that is offline wait for its next holder now.
func (r *Router) Expects(id wire.ClientID) bool { return r.returning.until(id) > clock.Now() }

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

// ended returns the incarnations whose clients are expected back.
func (rs *returning) ended() []*formerClients {
	if rs.nodes.Load() == 0 {
		return nil
	}
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return slices.Collect(maps.Values(rs.byNode))
}

// devices is Table.Devices, with those that are expected back. These have the epoch 0.
func (r *Router) devices(user wire.ClientID, buf []raftfsm.Device) []raftfsm.Device {
	buf = r.Table.Devices(user, buf) // first: an incarnation is among the returning ones before its routes are void
	for _, c := range r.returning.ended() {
		for _, id := range c.ending.Devices(user) {
			if !slices.ContainsFunc(buf, func(d raftfsm.Device) bool { return d.Client == id }) {
				_, device, _ := strings.Cut(id.ID, "/")
				buf = append(buf, raftfsm.Device{ID: device, Client: id})
			}
		}
	}
	return buf
}

// returningRecipients returns how many clients of crashed nodes a message to many leaves out. The members of a group
// were known only to their node, so each node that had any counts as one.
func (r *Router) returningRecipients(m *wire.Forward) (n uint32) {
	for _, c := range r.returning.ended() {
		switch {
		case c.ending.Orderly:
		case m.Kind == wire.ToGroup:
			if c.ending.HadMembers(addressOf(m).group()) {
				n++
			}
		default:
			for _, id := range c.all().WithPrefix(m.Tenant, addressOf(m).prefix()) {
				if r.leavesOut(m, id) {
					n++
				}
			}
		}
	}
	return n
}

// leavesOut reports whether a recipient of a message is still offline, and would get the message otherwise.
func (r *Router) leavesOut(m *wire.Forward, id wire.ClientID) bool {
	_, back := r.Table.Lookup(id)
	return !back && !r.Rules.Blocks(id, m.From)
}

// absent follows a linearizable read at index that found no recipient. It ends the messages that cannot wait
// for the recipient's return, and returns when the others should be located again.
func (q *retryQueue) absent(r *Router, batch []*inFlight, index uint64) {
	to := wire.ClientID{Tenant: q.pair.tenant, ID: q.pair.to}
	until, waiting := r.expectedUntil(to, batch, index), false
	now := clock.Now()
	anyDevice := false // will do for some message
	for _, f := range batch {
		if d, part := f.sender.(*device); !part {
			anyDevice = true
		} else if until > now {
			d.expected.Store(true)
		}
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
		back = back || anyDevice && to.User() == to.ID && len(r.Table.Devices(to, nil)) > 0
		waiting = !back && clock.Now() < until
	}
}

// expectedUntil returns the time up to which a batch waits for its recipient, or 0.
func (r *Router) expectedUntil(to wire.ClientID, batch []*inFlight, index uint64) time.Duration {
	switch {
	case r.blocked(&batch[0].m):
		return 0
	case returnerOf(batch[0].sender) != 0: // no sender would repeat them
		return latest(batch)
	case r.retries.n.Load() > maxTasks/2: // the rest is for messages that can move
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
