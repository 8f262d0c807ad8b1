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

func (q *replayQueue) Inherit(p replay.Position) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.replay.holding {
		q.replay.position.inherited = p
	}
}

// inheritLocked drops the messages that a predecessor was given from the missed and the held ones, and makes the session
// refuse later copies. It returns the other missed messages.
func (s *Session) inheritLocked(missed []*ownership.Multicast) (rest []*ownership.Multicast, due []receipt) {
	r := &s.replay
	given := r.position.takeInherited(&s.dedupe)
	if given == nil {
		return missed, nil
	}
	r.held = slices.DeleteFunc(r.held, func(it item) bool {
		if !given.Covers(replay.IDOf(it.multicast)) {
			return false
		}
		due = s.dropHeldLocked(it, due)
		return true
	})
	return slices.DeleteFunc(missed, func(c *ownership.Multicast) bool { return given.Covers(replay.IDOf(c)) }), due
}

// abandonHoldLocked follows when a holder must give its id up before it has the replay. The held messages would pass
// older ones, so they go to the next holder, which fetches the lists of both predecessors.
func (s *Session) abandonHoldLocked() {
	r, list := &s.replay, s.listLocked()
	var due []receipt
	for _, it := range r.held {
		if list != nil {
			list.Add(it.multicast)
		}
		due = s.dropHeldLocked(it, due)
	}
	r.holding, r.held, r.removals, r.position = false, nil, removals{}, position{abandoned: true}
	s.sendReceiptsLater(due)
}

func (s *Session) dropHeldLocked(it item, due []receipt) []receipt {
	s.dlv.cost -= it.size + itemCost
	if it.p == nil {
		return due
	}
	return s.answerHeldLocked(it.p, due)
}

// sendReceiptsLater is sendReceipts for a caller that cannot release the session's lock.
func (s *Session) sendReceiptsLater(due []receipt) {
	if len(due) > 0 {
		s.g.cfg.clock.AfterFunc(0, func() { sendReceipts(due) })
	}
}

// leavePositionLocked gives a holder's list its position, once the last write has ended.
func (s *Session) leavePositionLocked(list *replay.List) {
	if p := &s.replay.position; list != nil && s.HandsOver() && !p.abandoned {
		list.Advance(p.given(&s.dedupe))
	}
}

// MarkVisitedRead takes a holder's read mark in a group of which its user is no member: see replay.List.MarkRead.
func (s *Session) MarkVisitedRead(group string, seq uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if list := s.replay.list; list != nil {
		list.MarkRead(group, seq)
	}
}
