package routing

import (
	"maps"
	"slices"

	"imroute/mesh/wire"
)

// Recheck ends every membership, lasting or not, for which may returns an error. The client gets
// that error. may must not join or leave.
func (m *Member) Recheck(may func(wire.Topic) *wire.Error) {
	m.moving.Lock()
	defer m.moving.Unlock()
	m.mu.Lock()
	all := slices.Collect(maps.Keys(m.in))
	m.mu.Unlock()
	for _, t := range all {
		why := may(t)
		if why == nil {
			continue
		}
		m.incarnation.Topics.Leave(t, m)
		m.forget(t)
		if t.Kind == wire.TopicService {
			m.NoInstance(t.Name, why.Code, why.Text)
		} else {
			m.Left(t.Name, why.Code, why.Text)
		}
	}
}
