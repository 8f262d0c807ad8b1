package routing

import "imroute/mesh/wire"

// Expel takes the session out of a group that it has joined, and tells the client why. A session
// that follows the group stays: see Unfollow.
func (m *Member) Expel(t wire.Topic, why *wire.Error) {
	m.moving.Lock()
	defer m.moving.Unlock()
	if !m.Lasting(t) && m.incarnation.Topics.Leave(t, m) {
		m.forget(t)
		m.Left(t.Name, why.Code, why.Text)
	}
}
