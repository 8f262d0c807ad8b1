package gateway

import (
	"imroute/mesh/wire"
	"imroute/node/internal/history/removed"
	"imroute/node/internal/seam"
)

// Withdraw takes removed texts out of the queues of all sessions.
func (g *Gateway) Withdraw(gone *removed.Set) {
	for s := range g.Sessions {
		if s.spoken != nil { // first, because the protocol feeds the queue
			seam.Withdraw(s.spoken.Protocol, gone)
		}
		tell(s.withdraw(gone))
	}
}

// withdraw leaves alone the frames that are encoded already. Those are messages to one client that are
// not stored, and answers to a sync or a fetch, which the notice of the removal follows.
func (s *Session) withdraw(gone *removed.Set) []note {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spoken != nil {
		for _, l := range s.spoken.letters {
			seam.Withdraw(l.Letter, gone)
		}
	}
	for _, c := range s.dlv.chunks {
		for i := range c.items {
			it := &c.items[i]
			if it.shared == nil {
				continue
			}
			if gone.HasFrame(s.client.Tenant, it.shared.Frame()) {
				s.withdrawLocked(c, it)
			} else if text, edited := gone.EditOf(s.client.Tenant, it.shared.Frame()); edited {
				f := *it.shared.Frame()
				f.Payload = text
				s.replaceLocked(c, it, &f)
			}
		}
	}
	return s.withdrawHeldLocked(gone)
}

// withdrawLocked lets a message expire. A stored one keeps its number, as it does in the store.
func (s *Session) withdrawLocked(c *chunk, it *item) {
	const longAgo = 1
	f := *it.shared.Frame()
	if f.Seq == 0 {
		it.expires, c.expires = longAgo, longAgo
		it.cast = nil // no replay list may get it
		s.voidTicketLocked()
		return
	}
	f.Code, f.Payload, f.Props, f.Refs, f.Data, f.Open = wire.Gone, nil, nil, nil, "", 0
	s.replaceLocked(c, it, &f)
}

func (s *Session) replaceLocked(c *chunk, it *item, f *wire.Frame) {
	it.shared = wire.NewShared(f)
	growth := s.conn.SharedSize(it.shared, s.epoch) - it.end
	it.end += growth
	c.lazy += growth
	s.dlv.cost += growth
}
