package gateway

import "imroute/mesh/wire"

// InBackground reports whether the client has said that its user does not see it.
func (l *liveness) InBackground() bool { return l.background.Load() }

// noteBackground reads what a ping says about that, if anything.
func (l *liveness) noteBackground(ping *wire.Frame) {
	if ping.Background != 0 || ping.Foreground != 0 {
		l.background.Store(ping.Background != 0)
	}
}
