package replay

import (
	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// Position says which messages the holders of an id have been given. An SDK recognises repeats by itself, but the next
// holder of an id is another program. So a session that hands its id over leaves its Position in its list, and the
// successor takes only what comes after that, whether from a list or from its own node.
//
// A session gets the messages of each sender in order, so one number for each sender is enough. A Position maps the
// Instance of an IDOf to the last Counter. A nil Position covers nothing.
type Position map[uint64]uint64

// StoredSender is the instance under which IDOf and a Position count all stored messages.
const StoredSender = 0

// IDOf returns the place of a message in the order of its sender. The counter of a stored one is its position in the
// store, because SDKs drop a stored message whose position is not above the last.
func IDOf(c *ownership.Multicast) wire.MessageID {
	f := c.Content()
	if f.At != 0 {
		return wire.MessageID{Instance: StoredSender, Counter: f.At}
	}
	return wire.MessageID{Instance: f.Instance, Counter: f.ID}
}

// Covers reports whether a former holder was given a message.
func (p Position) Covers(id wire.MessageID) bool { return id.Counter <= p[id.Instance] }

// Merge raises p to other.
func (p *Position) Merge(other Position) {
	if *p == nil && len(other) > 0 {
		*p = make(Position, len(other))
	}
	for sender, last := range other {
		(*p)[sender] = max((*p)[sender], last)
	}
}

// positionBytes is about what one sender of a Position takes in a Reply.
const positionBytes = 18

// Advance takes the last message of each sender that the list's session has accepted, and may change accepted. The
// successor inherits that position, up to the first message that was Unwritten. Advance must precede the fence.
func (l *List) Advance(accepted Position) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for sender, first := range l.unwritten {
		accepted[sender] = min(accepted[sender], first-1)
	}
	l.position.Merge(accepted)
}

func (l *List) noteUnwritten(id wire.MessageID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unwritten == nil {
		l.unwritten = map[uint64]uint64{}
	}
	if first, known := l.unwritten[id.Instance]; !known || id.Counter < first {
		l.unwritten[id.Instance] = id.Counter
	}
}

// addPositionTo raises p to the list's position.
func (l *List) addPositionTo(p *Position) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.Merge(l.position)
}

// MarkRead notes that a holder with sync has handled a stored message of a group that it has only joined. The store
// has no read mark for such a group, so the list's position takes its place. The holder marks messages in the order
// of their positions, so the mark covers all earlier ones.
func (l *List) MarkRead(group string, seq uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	onlyStored := true // so far; live messages must stay
	for i := range l.count {
		number := *l.atLocked(i)
		onlyStored = onlyStored && isStored(number)
		e, found := l.client.sv.memory.get(l.ring, number)
		if !found || e.seq != seq || !e.isMessageTo(group) {
			continue
		}
		l.position.Merge(Position{StoredSender: e.at})
		if onlyStored {
			l.dropOldestLocked(i + 1)
		}
		return
	}
}

func (e *entry) isMessageTo(group string) bool {
	var f wire.Frame
	return wire.DecodeFrame(e.encoded(), &f) == nil && f.Type == wire.TypeDeliver && f.To == group
}
