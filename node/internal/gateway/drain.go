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

// noteMove follows when a later login of the same client has replaced the session.
func (s *Session) noteMove() {
	if s.role.connection.drainEnds.Load() != 0 {
		s.g.lastMove.Store(int64(s.g.now()))
	}
}

// goawayEndsLocked returns when a session with a goaway is closed, as far as is known now.
func (s *Session) goawayEndsLocked() time.Duration {
	last := time.Duration(s.g.lastMove.Load())
	if last == 0 || s.goawayCode != wire.Draining {
		return s.goawayAt
	}
	return max(s.goawayAt, min(last+s.role.drainStall, time.Duration(s.drainEnds.Load())))
}

// ClientsMove reports whether a drain is making progress, so that sessions may outlast the time in their goaway.
func (g *Gateway) ClientsMove() bool {
	last := time.Duration(g.lastMove.Load())
	return last != 0 && g.now() < last+holderStall
}
