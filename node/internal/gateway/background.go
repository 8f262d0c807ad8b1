package gateway

import "imroute/mesh/wire"

// InBackground reports whether the client has said that its user does not see it.
func (s *Session) InBackground() bool { return s.background.Load() }

// noteBackground reads what a ping says about that, if anything.
func (s *Session) noteBackground(ping *wire.Frame) {
	if ping.Background != 0 || ping.Foreground != 0 {
		s.background.Store(ping.Background != 0)
	}
}
