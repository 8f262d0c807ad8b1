package gateway

import (
	"time"

	"imroute/mesh/wire"
)

// The time in a goaway suits one client, but a crowd moves only as fast as the other nodes can log it in. So a
// drain closes no session while others keep arriving elsewhere. Only such a move counts: users who merely leave
// must not keep a holder here that ignores its goaway.

// How long sessions outlast the latest move. A holder gets more, because all its users depend on it.
const (
	clientStall = 4 * time.Second
	holderStall = 10 * time.Second
)

// defaultDrainTimeout is that of Config.DrainTimeout.
const defaultDrainTimeout = 5 * time.Minute

// noteMoveLocked follows when a later login of the same client has replaced the session.
func (s *Session) noteMoveLocked() {
	asked := s
	if sl := s.slot(); sl != nil {
		asked = sl.c.own
		asked.mu.Lock()
		defer asked.mu.Unlock()
	}
	if asked.drainEnds != 0 {
		s.g.lastMove.Store(int64(s.g.now()))
	}
}

// goawayEndsLocked returns when a session with a goaway is closed, as far as is known now.
func (s *Session) goawayEndsLocked() time.Duration {
	last := time.Duration(s.g.lastMove.Load())
	if last == 0 || s.goawayCode != wire.Draining {
		return s.goawayAt
	}
	stall := clientStall
	if s.carrier != nil {
		stall = holderStall
	}
	return max(s.goawayAt, min(last+stall, s.drainEnds))
}

// ClientsMove reports whether a drain is making progress, so that sessions may outlast the time in their goaway.
func (g *Gateway) ClientsMove() bool {
	last := time.Duration(g.lastMove.Load())
	return last != 0 && g.now() < last+holderStall
}
