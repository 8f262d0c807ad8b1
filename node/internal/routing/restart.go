package routing

import (
	"imroute/mesh/lane"
	"imroute/mesh/wire"
)

// The table may name a node's new incarnation before a lane has met its process. So a restart that a lane reports
// does not prove that the recipients of its messages have gone. A message to one client or to a service is sent
// again, or ends as Unknown. Messages to many and to shares would be acknowledged without these recipients. So they
// stay in the lane, and only the node or the table says that their incarnation has ended. None arrives twice,
// because an incarnation belongs to one process, and any other refuses its messages.
//
// If a lane begins anew with the same process, they fail instead. Those whose answers are lost then time out.

var _ lane.Resender = (*Router)(nil)

// mayHaveAudience reports whether m goes to many or to a share, at an incarnation that the table has not ended.
func (r *Router) mayHaveAudience(l *lane.Session, m *wire.Forward) bool {
	return (m.Kind.Cast() || m.Kind == wire.ToShare) && !r.incarnationOver(l.Peer(), m.Incarnation)
}

// Resend implements lane.Resender.
func (r *Router) Resend(l *lane.Session, m *wire.Forward, sent bool) bool {
	if !r.mayHaveAudience(l, m) {
		return false
	}
	if sent {
		r.inFlight.doubted(m.Ref)
	}
	return true
}

// PeerRestarted implements lane.Handler. The peer's former process sends no more answers.
func (r *Router) PeerRestarted(l *lane.Session) {
	r.stopAwaiting(l.Peer(), func(f *inFlight) bool {
		switch f.sender.(type) {
		case groupPart, *offer:
			return false
		}
		return true
	})
}
