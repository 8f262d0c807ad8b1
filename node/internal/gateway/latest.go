package gateway

import (
	"strings"
	"time"

	"imroute/mesh/wire"
)

// latest has the last messages to a client, for operators who look it up. Names are cut short, so
// that a message costs 5 ns and no memory.
type latest struct {
	ring [5]struct {
		at     time.Duration // on the coarse clock
		size   uint32
		length uint8 // of the name
		from   [35]byte
	}
	n uint
}

func (l *latest) add(from string, size int, at time.Duration) {
	m := &l.ring[l.n%uint(len(l.ring))]
	m.at, m.size, m.length = at, uint32(size), uint8(copy(m.from[:], from))
	l.n++
}

// lastMessageAt is on the coarse clock, and 0 if the client has got no message.
func (s *Session) lastMessageAt() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := &s.latest
	return l.ring[(l.n-1)%uint(len(l.ring))].at
}

// Describe says where the client connects from, and what was sent to it last.
func (s *Session) Describe(to *wire.ProbeReply) {
	to.Addr, to.Role = s.RemoteAddr(), s.Role()
	s.mu.Lock()
	defer s.mu.Unlock()
	owner, _ := s.Program()
	to.Description, to.Guest = s.move.told().description, owner != nil
	l := &s.latest
	for i := range min(l.n, uint(len(l.ring))) {
		m := &l.ring[(l.n-1-i)%uint(len(l.ring))]
		from := strings.ToValidUTF8(string(m.from[:m.length]), "") // the cut may split a character
		to.Latest = append(to.Latest, wire.Received{
			From: from, AgeMS: uint64(max(0, s.g.coarseNow()-m.at).Milliseconds()), Size: m.size,
		})
	}
}
