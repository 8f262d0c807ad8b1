package gateway

import (
	"cmp"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
)

// dedupe remembers the message ids that a session accepted, so that a repeated id is not delivered
// twice.
//
// The memory belongs to the connection. It ends when the client reconnects, here or at another
// node. The SDKs therefore drop repeats themselves, across connections. A client without an SDK can
// receive a message again after it reconnects, and must compare ids if that matters.
//
// The counters of a sender instance rise, so the highest one decides most cases. The last few ids
// keep their results for repeats. dedupe is bounded by sender instances, by ids for each of them
// and by age. Guarded by Session.mu.
type dedupe struct {
	peers   recent.Map[uint64, *peer] // by sender instance
	last    *peer                     // the sender of the last message
	window  int
	maxAge  time.Duration
	rotated time.Duration // when peers was rotated for its age
}

// peer is one sender instance.
type peer struct {
	generation int // of dedupe.peers, when that returned the peer last
	instance   uint64
	last       uint64  // highest counter accepted
	lost       uint64  // highest counter whose result is forgotten
	direct     bool    // it has sent to this id alone; see leavePositionLocked
	seen       []seen  // by rising counter
	one        [1]seen // the memory of seen, until a second message comes
}

// seen is an accepted message.
type seen struct {
	counter uint64
	code    wire.Code // the result, once p is nil
	p       *awaited
}

// idState is what dedupe knows of a message id.
type idState uint8

const (
	fresh     idState = iota // accept the message
	repeated                 // accepted before, and the result is known
	overtaken                // never accepted, and a later message was
	forgotten                // may have been accepted
)

func (p *peer) find(counter uint64) (int, bool) {
	return slices.BinarySearchFunc(p.seen, counter, func(s seen, c uint64) int { return cmp.Compare(s.counter, c) })
}

// sender returns a known sender, or nil. Most messages have the same sender as the one before.
func (d *dedupe) sender(instance uint64) *peer {
	if p := d.last; p != nil && p.instance == instance && p.generation == d.peers.Generation {
		return p
	}
	p, _ := d.peers.Get(instance)
	if p != nil {
		d.last, p.generation = p, d.peers.Generation
	}
	return p
}

// look returns the state of a message id, its sender if known, and the first message with that id
// if repeated. The pointers are valid until dedupe changes.
func (d *dedupe) look(instance, counter uint64) (idState, *peer, *seen) {
	p := d.sender(instance)
	if p == nil || counter > p.last {
		return fresh, p, nil
	}
	if i, ok := p.find(counter); ok {
		return repeated, p, &p.seen[i]
	}
	if counter <= p.lost {
		return forgotten, p, nil
	}
	return overtaken, p, nil
}

// hasEarlier reports whether an overtaken message lies between two accepted ones, so that the client lacks it.
// One before the first may have reached the client's former session.
func (d *dedupe) hasEarlier(id wire.MessageID) bool {
	p := d.sender(id.Instance)
	before, _ := p.find(id.Counter)
	return before > 0 || p.lost > 0
}

// took records an accepted message. known is the sender that look returned. Without p nobody waits
// for the result, and repeats get Unknown. took returns the sender.
func (d *dedupe) took(known *peer, instance, counter uint64, p *awaited) *peer {
	known = d.know(known, instance)
	known.last = counter
	if len(known.seen) >= d.window {
		cut := max(1, d.window/2) // half at a time: one copy for many messages
		known.lost = known.seen[cut-1].counter
		known.seen = slices.Delete(known.seen, 0, cut)
	}
	known.seen = append(known.seen, seen{counter, wire.Unknown, p})
	if p != nil {
		p.peer = known
	}
	return known
}

// tookAnyOrder is took for requests to a service, which need no order: a request that another
// instance refused arrives here after later ones. A forgotten id counts as fresh, because a request
// is passed on only after a refusal.
func (d *dedupe) tookAnyOrder(known *peer, instance, counter uint64, p *awaited) {
	last := uint64(0)
	if known != nil {
		last = known.last
	}
	known = d.took(known, instance, counter, p)
	known.direct = true
	if counter < last {
		known.last = last
		n := len(known.seen) - 1
		it := known.seen[n]
		known.seen = known.seen[:n]
		i, _ := known.find(counter)
		known.seen = slices.Insert(known.seen, i, it)
	}
}

// tookOvertaken is took for a message that a hold puts back in order. It forgets no id, or the next overtaken
// messages would look like repeats. The room for held messages bounds the excess, and took removes it.
func (p *peer) tookOvertaken(counter uint64, result *awaited) {
	i, _ := p.find(counter)
	p.seen = slices.Insert(p.seen, i, seen{counter, wire.Unknown, result})
	if result != nil {
		result.peer = p
	}
}

// passed is took for a message whose result nobody will ask for: its own entry is not worth the
// memory.
func (d *dedupe) passed(known *peer, instance, counter uint64) {
	known = d.know(known, instance)
	known.last, known.lost = counter, counter
}

func (d *dedupe) know(known *peer, instance uint64) *peer {
	if known == nil {
		known = &peer{instance: instance}
		known.seen = known.one[:0]
		d.peers.Put(instance, known)
		known.generation = d.peers.Generation
	}
	return known
}

// resolved stores the result of an open message, if the message is still remembered.
func (d *dedupe) resolved(p *awaited, code wire.Code) {
	if p.peer == nil {
		return
	}
	if i, ok := p.peer.find(p.id.Counter); ok && p.peer.seen[i].p == p {
		p.peer.seen[i].p, p.peer.seen[i].code = nil, code
	}
	p.peer = nil
}

// age forgets senders that were silent for maxAge, at the latest after twice that time.
func (d *dedupe) age(now time.Duration) {
	if now-d.rotated >= d.maxAge {
		d.peers.Rotate()
		d.last, d.rotated = nil, now
	}
}
