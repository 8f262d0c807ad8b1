package gateway

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/purge"
)

// Withdraw takes removed texts out of the queues of all sessions.
func (g *Gateway) Withdraw(gone *purge.Set) {
	for s := range g.Sessions { // first, because a protocol feeds its queue
		gone.WithdrawFrom(s.Protocol())
	}
	for _, s := range g.snapshot() { // also those that are closing, whose queues feed their replay lists
		s.mu.Lock()
		due := s.proto.withdrawLocked(gone)
		s.mu.Unlock()
		sendReceipts(due)
	}
}

// withdrawLocked leaves alone the frames that are encoded already. Those are messages to one client that are
// not stored, and answers to a sync or a fetch, which the notice of the removal follows.
//
// It reads s.client only if the session has messages or a hold. Before that, the login may still be writing it.
func (n *native) withdrawLocked(gone *purge.Set) []receipt {
	n.writer.withdrawLocked(gone)
	due := n.replayer.withdrawLocked(gone)
	n.writer.giveBackLocked()
	return due
}

func (w *writer) withdrawLocked(gone *purge.Set) {
	for _, c := range w.dlv.chunks {
		for i := range c.items {
			it := &c.items[i]
			if it.shared == nil {
				continue
			}
			before := it.size
			if gone.HasFrame(w.s.client.Tenant, it.shared.Frame()) {
				w.removeLocked(c, it)
			} else {
				w.editLocked(it, gone)
			}
			c.lazy += it.size - before
		}
	}
}

func (r *replayer) withdrawLocked(gone *purge.Set) (due []receipt) {
	s := r.s
	for i := range r.held {
		s.writer.editLocked(&r.held[i], gone)
	}
	r.held = slices.DeleteFunc(r.held, func(it item) bool {
		if !gone.HasFrame(s.client.Tenant, it.shared.Frame()) {
			return false
		}
		s.writer.forget(&it)
		if it.p != nil {
			due = s.outcomes.resolveLocked(it.p, wire.Timeout, due)
		}
		return true
	})
	if r.holding && gone.HasTenant(s.client.Tenant) {
		r.removals.add(gone)
	}
	if r.inWrite.first != nil || r.inWrite.next != nil {
		r.inWrite.withdraw(s.client.Tenant, gone)
	}
	return due
}

// expiredAlready is an item.expires that has passed.
const expiredAlready = 1

// removeLocked lets a message expire. A stored one keeps its number, as it does in the store.
func (w *writer) removeLocked(c *chunk, it *item) {
	it.multicast = nil // no replay list may get it
	f := *it.shared.Frame()
	if f.Seq == 0 {
		it.expires, c.expires = expiredAlready, expiredAlready
		w.s.replayer.voidTicketLocked()
		return
	}
	f.Code, f.Payload, f.Props, f.Refs, f.Data, f.Open = wire.Gone, nil, nil, nil, "", 0
	w.replaceLocked(it, wire.NewShared(&f))
}

func (w *writer) editLocked(it *item, gone *purge.Set) {
	if edited := edit(w.s.client.Tenant, it.shared, gone); edited != it.shared {
		w.replaceLocked(it, edited)
	}
}

func (w *writer) replaceLocked(it *item, f *wire.Shared) {
	size := w.s.conn.SharedSize(f, w.s.epoch)
	w.dlv.cost += size - it.size
	if it.replayed {
		w.s.replayer.recount(size - it.size)
	}
	it.shared, it.size = f, size
	if it.multicast != nil {
		it.multicast = &ownership.Multicast{Frame: f}
	}
}

// edit returns f, or a copy with the text of an edit.
func edit(tenant string, f *wire.Shared, gone *purge.Set) *wire.Shared {
	text, edited := gone.EditOf(tenant, f.Frame())
	if !edited {
		return f
	}
	current := *f.Frame()
	current.Payload = text
	return wire.NewShared(&current)
}

// remainder returns what a sweep leaves of a message: c, an edited copy, or nil. c may be nil.
func remainder(tenant string, c *ownership.Multicast, gone *purge.Set) *ownership.Multicast {
	if c == nil || gone.HasFrame(tenant, c.Frame.Frame()) {
		return nil
	}
	if edited := edit(tenant, c.Frame, gone); edited != c.Frame {
		return &ownership.Multicast{Frame: edited}
	}
	return c
}

// removals has the sweeps that came during a hold, while the replay was on its way from another node.
type removals struct {
	sets       []*purge.Set
	overflowed bool // so any stored message may be gone
	lostUsers  bool // and any live one too
}

const mostRemovals = 1024

func (r *removals) add(gone *purge.Set) {
	if len(r.sets) < mostRemovals {
		r.sets = append(r.sets, gone)
	} else {
		r.overflowed, r.lostUsers = true, r.lostUsers || gone.HasUsers()
	}
}

// apply returns the remainder of a message after all these sweeps.
func (r *removals) apply(tenant string, c *ownership.Multicast) *ownership.Multicast {
	if r.lostUsers || r.overflowed && c.Frame.Frame().Seq != 0 {
		return nil
	}
	for _, gone := range r.sets {
		c = remainder(tenant, c, gone)
	}
	return c
}

// inWrite has the messages between takeMessages and written, which a replay list gets if the write fails. The writer
// uses their items without the lock, so a sweep reads only item.cast, and notes its changes here.
type inWrite struct {
	first   *chunk
	next    *chunk // of a slot's later turn, until its items have joined first
	changed map[*ownership.Multicast]*ownership.Multicast
}

func (w *inWrite) add(c *chunk) {
	if w.first == nil {
		w.first = c
	} else {
		w.next = c
	}
}

// joined follows when the items of next have become part of first.
func (w *inWrite) joined() { w.next = nil }

func (w *inWrite) withdraw(tenant string, gone *purge.Set) {
	for _, c := range [...]*chunk{w.first, w.next} {
		for i := 0; c != nil && i < len(c.items); i++ {
			before := w.current(c.items[i].multicast)
			if after := remainder(tenant, before, gone); after != before {
				if w.changed == nil {
					w.changed = map[*ownership.Multicast]*ownership.Multicast{}
				}
				w.changed[c.items[i].multicast] = after
			}
		}
	}
}

// current returns the remainder of a message. c may be nil.
func (w *inWrite) current(c *ownership.Multicast) *ownership.Multicast {
	if after, changed := w.changed[c]; changed {
		return after
	}
	return c
}
