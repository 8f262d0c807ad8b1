package replay

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/routing/ownership"
)

// pinned is a message in the form that sessions queue. All sessions that replay it at the same time share it, so it
// takes its memory once, and a holder's slots can get it in one bundle. It counts towards the memory's limit until the
// last of them has written it, even if its entry is evicted meanwhile.
type pinned struct {
	multicast *ownership.Multicast
	bytes     int
	sessions  int // guarded by memory.mu
}

// pinnedCost is the bytes that a pinned message takes in addition to its frame.
const pinnedCost = 1280

// replayed has the messages that a session replays. The zero value has none.
type replayed struct {
	messages []*ownership.Multicast
	gap      bool              // others may be missing
	heard    map[string]uint64 // see Sync.Heard
	position Position          // of the former holders

	memory *memory
	ring   *ring
	pins   []*pinned
}

// pin adds the wanted messages of a list. If they do not all fit, the newest ones do.
func (m *replayed) pin(numbers []uint32, wanted func(*wire.Frame) bool) {
	before := len(m.messages)
	for _, number := range slices.Backward(numbers) {
		p, ok := m.memory.pin(m.ring, number)
		switch {
		case p == nil:
			m.gap = m.gap || !ok
		case wanted(p.multicast.Content()):
			m.messages, m.pins = append(m.messages, p.multicast), append(m.pins, p)
		default:
			m.memory.unpin(m.ring, p)
		}
	}
	slices.Reverse(m.messages[before:])
}

// free follows when the session's queue has none of the messages any more. It may be repeated.
func (m *replayed) free() {
	for _, p := range m.pins {
		m.memory.unpin(m.ring, p)
	}
	m.messages, m.pins = nil, nil
}

// pin returns nil and true for a message that was withdrawn.
func (m *memory) pin(r *ring, number uint32) (p *pinned, ok bool) {
	limit := quota.Limit(m.limit / 3 * 2) // with its reserve, that is all
	m.mu.Lock()
	defer m.mu.Unlock()
	e := r.atLocked(number)
	if e == nil {
		return nil, false
	}
	if e.pinned != nil {
		e.pinned.sessions++
		return e.pinned, true
	}
	var f wire.Frame
	if wire.DecodeFrame(e.frame, &f) != nil {
		return nil, true
	}
	bytes := len(e.frame) + pinnedCost
	if !limit.Fits(m.pinnedBytes, r.pinnedBytes, bytes) || !m.canMakeRoomLocked(bytes) {
		return nil, false
	}
	p = &pinned{multicast: ownership.MulticastOf(&f), bytes: bytes, sessions: 1}
	p.multicast.Deadline = e.deadline
	p.multicast.Number.Store(numbered | uint64(number))
	m.setFrameLocked(r, e, nil)
	e.pinned = p
	r.pinnedBytes += bytes
	m.pinnedBytes += bytes
	m.evictLocked()
	return p, true
}

func (m *memory) unpin(r *ring, p *pinned) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.sessions--; p.sessions > 0 {
		return
	}
	r.pinnedBytes -= p.bytes
	m.pinnedBytes -= p.bytes
	if e := r.atLocked(uint32(p.multicast.Number.Load())); e != nil && e.pinned == p {
		m.setFrameLocked(r, e, e.encoded())
	}
	m.forgetIfUnusedLocked(r)
}
