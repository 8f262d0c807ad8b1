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
func (l *liveness) noteMove() {
	if l.s.role.connection.liveness.drainEnds.Load() != 0 {
		l.s.g.lastMove.Store(int64(l.s.g.now()))
	}
}

// goawayEndsLocked returns when a session with a goaway is closed, as far as is known now.
func (l *liveness) goawayEndsLocked() time.Duration {
	last := time.Duration(l.s.g.lastMove.Load())
	if last == 0 || l.goawayCode != wire.Draining {
		return l.goawayAt
	}
	stall := clientStall
	if l.s.carrier != nil {
		stall = holderStall
	}
	return max(l.goawayAt, min(last+stall, time.Duration(l.drainEnds.Load())))
}

// ClientsMove reports whether a drain is making progress, so that sessions may outlast the time in their goaway.
func (g *Gateway) ClientsMove() bool {
	last := time.Duration(g.lastMove.Load())
	return last != 0 && g.now() < last+holderStall
}
