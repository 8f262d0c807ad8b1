package routing

import (
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// This file lets a payload for many clients cross to each node once.
//
// The sender deposits it at its own node and at those of the recipients. Each recipient then gets an ordinary
// message, with its own order, retries and outcome, which only names the deposit while it is in a lane.
//
// No message depends on a remote deposit. A node that lacks it refuses the message as if the recipient had
// moved, and every retry carries the payload. The sender's own deposit must last until the lanes have
// settled, because a refused message without an ack comes back from its lane as it was sent.

// deposits are the payloads that this node keeps. They count against Config.MaxBytes.
type deposits struct {
	mu   sync.Mutex
	byID map[string]deposit
}

type deposit struct {
	payload []byte
	charge  *charge
	expiry  *time.Timer
}

// Deposit keeps a payload until DropDeposit, and at most for ttl. It returns false if there is no capacity, or
// if the id is in use. The payload must not change.
func (r *Router) Deposit(id string, payload []byte, ttl time.Duration) bool {
	ds := &r.deposits
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if _, used := ds.byID[id]; used {
		return false
	}
	charge, ok := r.inFlight.reserve(&wire.Forward{To: id}, len(payload)) // its recipients are not known yet
	if !ok {
		return false
	}
	if ds.byID == nil {
		ds.byID = map[string]deposit{}
	}
	ds.byID[id] = deposit{payload, charge, time.AfterFunc(min(ttl, wire.MaxTimeout), func() { r.DropDeposit(id) })}
	return true
}

// DropDeposit frees a deposit, if it exists.
func (r *Router) DropDeposit(id string) {
	ds := &r.deposits
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if d, found := ds.byID[id]; found {
		delete(ds.byID, id)
		d.expiry.Stop()
		r.inFlight.release(d.charge, len(d.payload))
	}
}

// restore gives a message to a client the payload that it names. It returns false if that is gone.
func (ds *deposits) restore(m *wire.Forward) bool {
	if m.Share == "" {
		return true
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d, found := ds.byID[m.Share]
	m.Payload, m.Share = d.payload, ""
	return found
}

// forLane returns m as it travels to a node.
func forLane(m *wire.Forward, node wire.NodeID) *wire.Forward {
	if m.Deposit == nil || !slices.Contains(m.Deposit.Nodes, node) {
		return m
	}
	short := *m
	short.Payload, short.Share = nil, m.Deposit.ID
	return &short
}
