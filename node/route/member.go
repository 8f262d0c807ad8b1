package route

import (
	"maps"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/topic"
)

// Life is one incarnation of this node, with the ids and the topics that the node holds in it.
type Life struct {
	Owned  // *own.Life
	Topics *topic.Registry[*Member]
}

// Member represents a session in groups and services. All methods are safe for concurrent use.
type Member struct {
	Session
	topics *topic.Registry[*Member]

	mu    sync.Mutex
	in    map[wire.Topic]struct{} // includes topics that the session is about to join
	ended bool

	// instances has an entry for each service of the session. Services that the session has left
	// stay in the map, because the session may still answer their requests.
	instances map[wire.Topic]*Instance
}

// NewMember returns the member for s. It is in no topic.
func (l *Life) NewMember(s Session) *Member { return &Member{Session: s, topics: l.Topics} }

// Join makes the session a member of t. See topic.Registry.Join.
func (m *Member) Join(t wire.Topic, answered func(*wire.Error)) (inOrder bool) {
	return m.JoinUpTo(wire.MaxGroups, t, answered)
}

// JoinUpTo is Join with another limit for the topics of the session.
func (m *Member) JoinUpTo(limit int, t wire.Topic, answered func(*wire.Error)) (inOrder bool) {
	if why := m.enter(t, limit); why != nil {
		answered(why)
		return true
	}
	return m.topics.Join(t, m, func(why *wire.Error) {
		if why != nil {
			m.forget(t)
		}
		answered(why)
	})
}

// Serve makes the session an instance of a service, or changes its limit. The instance gets at most
// limit requests at a time, see Instance.SetLimit.
func (m *Member) Serve(service wire.Topic, limit int, answered func(*wire.Error)) {
	m.mu.Lock()
	if i := m.instances[service]; i != nil {
		i.SetLimit(limit)
	} else {
		if len(m.instances) >= wire.MaxGroups {
			maps.DeleteFunc(m.instances, func(t wire.Topic, _ *Instance) bool { return !m.hasLocked(t) })
		}
		if m.instances == nil {
			m.instances = map[wire.Topic]*Instance{}
		}
		m.instances[service] = NewInstance(limit)
	}
	m.mu.Unlock()
	m.Join(service, answered)
}

// Leave ends a membership.
func (m *Member) Leave(t wire.Topic) {
	m.topics.Leave(t, m)
	m.forget(t)
}

// End ends all memberships of a session that has ended. No new ones can begin.
func (m *Member) End() {
	m.mu.Lock()
	in := m.in
	m.in, m.ended = nil, true
	m.mu.Unlock()
	for t := range in {
		m.topics.Leave(t, m)
	}
}

// Removed tells the client that it was removed from t, for topic.Member.
func (m *Member) Removed(t wire.Topic, code wire.Code, text string) {
	m.forget(t)
	if t.Kind == wire.TopicService {
		m.NoInstance(t.Name, code, text)
		return
	}
	m.Left(t.Name, code, text)
}

// Has tells whether the session is in t, or about to join.
func (m *Member) Has(t wire.Topic) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hasLocked(t)
}

// Instance returns the session's open requests of a service, or nil if the session does not serve
// it.
func (m *Member) Instance(service wire.Topic) *Instance {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.hasLocked(service) {
		return nil
	}
	return m.instances[service]
}

// Answered ends an open request of the client `from`. It returns false if the session has none.
func (m *Member) Answered(id wire.MessageID, from string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, i := range m.instances {
		if i.answered(id, from) {
			return true
		}
	}
	return false
}

func (m *Member) hasLocked(t wire.Topic) bool {
	_, in := m.in[t]
	return in
}

func (m *Member) enter(t wire.Topic, limit int) *wire.Error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.hasLocked(t):
		return nil
	case m.ended:
		return &wire.Error{Code: wire.Left}
	case len(m.in) >= limit:
		return wire.Errorf(wire.Refused, "a session may be in %d groups and services at most", limit)
	}
	if m.in == nil {
		m.in = map[wire.Topic]struct{}{}
	}
	m.in[t] = struct{}{}
	return nil
}

func (m *Member) forget(t wire.Topic) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.in, t)
}
