package persist

import (
	"cmp"
	"sync"
)

// A persistent session gets messages with QoS 0 live, and all others from its queue, which may be far behind.
// So a live message waits until the Receiver has what was queued before it came.

// Live is a message that does not pass the queue.
type Live interface {
	// Post gives it to the Receiver. It must not block, or call the Session.
	Post()
}

// heldBytes bounds the live messages that wait for a queue. Beyond it they overtake rather than get lost.
const heldBytes = 256 << 10

// behind has the live messages that wait. Its lock is held during Post, which keeps them in order.
type behind struct {
	mu       sync.Mutex
	backlog  bool   // the Receiver lacks a part of what was queued before the connection
	upto     uint64 // the last place of that, once it is known
	expected uint64 // the last position that is known to be in the queue
	asked    uint64 // expected, when the last fetch began
	given    uint64 // the Receiver has the queue up to this position
	held     []held
	bytes    int
}

type held struct {
	Live
	size  int
	after uint64 // a position
}

// Expect records that the queue may have messages up to a position.
func (s *Session) Expect(at uint64) {
	b := &s.behind
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = max(b.expected, at)
}

// Hold takes a live message that must wait for the queue, or returns false. It does not block.
func (s *Session) Hold(m Live, size int) bool {
	b := &s.behind
	b.mu.Lock()
	if !b.backlog && b.expected <= b.given && len(b.held) == 0 {
		b.mu.Unlock()
		return false
	}
	look := b.asked < b.expected // no news come of a message that the queue lacks
	b.held, b.bytes = append(b.held, held{m, messageCost + size, b.expected}), b.bytes+messageCost+size
	b.releaseLocked()
	b.mu.Unlock()
	if look {
		s.wake()
	}
	return true
}

func (b *behind) releaseLocked() {
	for len(b.held) > 0 && (b.bytes > heldBytes || !b.backlog && b.held[0].after <= b.given) {
		first := b.held[0]
		b.held[0], b.held, b.bytes = held{}, b.held[1:], b.bytes-first.size
		first.Post()
	}
	if len(b.held) == 0 {
		b.held = nil
	}
}

// ask records that a fetch begins.
func (b *behind) ask() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.asked = b.expected
}

// reach records that the Receiver has the queue up to a place, and all messages up to a position. tail is
// the last place at the last fetch.
func (b *behind) reach(place, tail, at uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.backlog {
		b.upto = cmp.Or(b.upto, tail)
		b.backlog = place < b.upto
	}
	b.given = max(b.given, at)
	if place >= tail {
		b.given = max(b.given, b.asked)
	}
	b.releaseLocked()
}

// giveUp lets all messages go, because the queue cannot be read.
func (b *behind) giveUp() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backlog, b.given = false, max(b.given, b.expected)
	b.releaseLocked()
}
