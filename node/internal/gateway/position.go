package gateway

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/replay"
)

// position is how far a session has come among the messages that a replay concerns. Session.mu guards it.
//
// Invariant: of each sender's messages, the holders of an id are given a prefix, and the replay lists have the rest. A
// session keeps it in three ways. It takes nothing that its predecessors were given. It writes nothing before it has
// their lists, even if it has to move on first. And it leaves a position that ends before the first message that it has
// not written.
//
// The last live message of each sender is in Session.dedupe, so a message pays nothing for this type.
type position struct {
	inherited replay.Position // from Inherit until the hold ends
	stored    uint64          // the last stored message that was accepted, here or by a predecessor
	replayed  uint64          // the last one of a predecessor or the replay, until a later one has come
	abandoned bool            // the session has ended its hold without the replay, and has written nothing
}

// hasReplayed reports whether a stored message has come before this node's own copy, which may lag. The first later
// message ends the check, because the positions begin again if a database is set back.
func (p *position) hasReplayed(f *wire.Frame) bool {
	if f.At > p.replayed {
		p.replayed = 0
	}
	return f.At <= p.replayed
}

// given returns the last message of each sender that the session or a predecessor has accepted.
func (p *position) given(accepted *dedupe) replay.Position {
	given := replay.Position{replay.StoredSender: p.stored}
	for instance, sender := range accepted.peers.All {
		if !sender.direct {
			given[instance] = sender.last
		}
	}
	return given
}

// takeInherited makes the session refuse later copies of what its predecessors were given, and returns that position.
func (p *position) takeInherited(accepted *dedupe) replay.Position {
	given := p.inherited
	if len(given) == 0 {
		return nil
	}
	p.inherited, p.replayed = nil, given[replay.StoredSender]
	p.stored = max(p.stored, p.replayed)
	for sender, last := range given {
		if state, known, _ := accepted.look(sender, last); sender != replay.StoredSender && state == fresh {
			accepted.passed(known, sender, last)
		}
	}
	return given
}

func (r *replayer) Inherit(p replay.Position) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if r.holding {
		r.position.inherited = p
	}
}

// inheritLocked drops the messages that a predecessor was given from the missed and the held ones, and makes the session
// refuse later copies. It returns the other missed messages.
func (r *replayer) inheritLocked(missed []*ownership.Multicast) (rest []*ownership.Multicast, due []receipt) {
	given := r.position.takeInherited(&r.s.dedupe)
	if given == nil {
		return missed, nil
	}
	r.held = slices.DeleteFunc(r.held, func(it item) bool {
		if !given.Covers(replay.IDOf(it.multicast)) {
			return false
		}
		due = r.dropHeldLocked(it, due)
		return true
	})
	return slices.DeleteFunc(missed, func(c *ownership.Multicast) bool { return given.Covers(replay.IDOf(c)) }), due
}

// abandonHoldLocked follows when a holder must give its id up before it has the replay. The held messages would pass
// older ones, so they go to the next holder, which fetches the lists of both predecessors.
func (r *replayer) abandonHoldLocked() {
	list := r.listLocked()
	var due []receipt
	for _, it := range r.held {
		if list != nil {
			list.Add(it.multicast)
		}
		due = r.dropHeldLocked(it, due)
	}
	r.holding, r.held, r.removals, r.position = false, nil, removals{}, position{abandoned: true}
	r.s.outcomes.sendReceiptsLater(due)
}

// dropHeldStoredLocked drops the stored messages that the session holds back.
func (r *replayer) dropHeldStoredLocked() {
	r.held = slices.DeleteFunc(r.held, func(it item) bool {
		stored := it.multicast.Content().At != 0
		if stored {
			r.dropHeldLocked(it, nil) // nobody awaits its receipt
		}
		return stored
	})
}

func (r *replayer) dropHeldLocked(it item, due []receipt) []receipt {
	r.s.writer.forget(&it)
	if it.p == nil {
		return due
	}
	return r.answerHeldLocked(it.p, due)
}

// leavePositionLocked gives a holder's list its position, once the last write has ended.
func (r *replayer) leavePositionLocked(list *replay.List) {
	if p := &r.position; list != nil && r.s.HandsOver() && !p.abandoned {
		list.Advance(p.given(&r.s.dedupe))
	}
}

// MarkVisitedRead takes a holder's read mark in a group of which its user is no member: see replay.List.MarkRead.
func (r *replayer) MarkVisitedRead(group string, seq uint64) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if list := r.list; list != nil {
		list.MarkRead(group, seq)
	}
}
