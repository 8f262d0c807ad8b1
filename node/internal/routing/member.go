package routing

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"imroute/mesh/wire"
)

// Member represents a session in groups and services. All methods are safe for concurrent use.
type Member struct {
	Session
	incarnation *Incarnation

	// moving is held while the session joins or leaves a topic. Take it before mu.
	moving sync.Mutex
	// answering keeps a membership while the callback of its join runs, so that the notice of a removal follows
	// that call. Take it after moving, and before mu.
	answering sync.Mutex

	joining atomic.Int32 // joins without an answer
	absent  atomic.Bool

	mu    sync.Mutex
	in    map[wire.Topic]bool // includes topics that the session is about to join; true: lasting
	ended bool

	// instances has an entry for each service of the session. Services that the session has left
	// stay in the map, because the session may still answer their requests.
	instances map[wire.Topic]*Instance
}

// NewMember returns the member for s. It is in no topic.
func (l *Incarnation) NewMember(s Session) *Member { return &Member{Session: s, incarnation: l} }

// Join makes the session a member of t. See topic.Registry.Join. answered must not join or leave.
func (m *Member) Join(t wire.Topic, answered func(*wire.Error)) (inOrder bool) {
	m.moving.Lock()
	defer m.moving.Unlock()
	return m.join(t, false, wire.MaxGroups, answered)
}

// maxSubscriptions limits the topics of a session that subscribes.
const maxSubscriptions = 100_000

// Subscribe is Join with a higher limit, for groups, filters and shares.
func (m *Member) Subscribe(t wire.Topic, answered func(*wire.Error)) {
	m.moving.Lock()
	defer m.moving.Unlock()
	m.join(t, false, maxSubscriptions, answered)
}

// Follow joins a group of which the user is a lasting member. Only Unfollow and End take the
// session out again, because the session must not miss a stored message.
func (m *Member) Follow(t wire.Topic, answered func(*wire.Error)) {
	m.moving.Lock()
	defer m.moving.Unlock()
	m.join(t, true, 2*wire.MaxGroups, answered) // there is room beside the groups that it has joined itself
}

func (m *Member) join(t wire.Topic, lasting bool, limit int, answered func(*wire.Error)) (inOrder bool) {
	m.joining.Add(1)
	if why := m.enter(t, lasting, limit); why != nil {
		m.joining.Add(-1)
		answered(why)
		return true
	}
	return m.incarnation.Topics.Join(t, m, func(why *wire.Error) {
		if why != nil && !(why.Code == wire.GroupClosed && m.Lasting(t)) { // see Removed
			m.forget(t)
		}
		m.answering.Lock()
		defer m.answering.Unlock()
		if why == nil && !m.Has(t) {
			why = &wire.Error{Code: wire.Left, Text: "removed before the join was answered"}
		}
		answered(why)
		m.joining.Add(-1)
	})
}

// Joining reports whether a join has no answer yet.
func (m *Member) Joining() bool { return m.joining.Load() > 0 }

// SetAbsent keeps a session that has ended in its groups until End, for the sake of its replay list. It leaves its
// services, and watchers see it leave its groups.
func (m *Member) SetAbsent() {
	m.absent.Store(true)
	for _, t := range m.Topics() {
		if t.Kind == wire.TopicGroup {
			m.incarnation.Topics.Hide(t, m)
		} else {
			m.Leave(t)
		}
	}
}

// Absent reports whether SetAbsent was called.
func (m *Member) Absent() bool { return m.absent.Load() }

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

// Leave ends a membership, unless it is lasting.
func (m *Member) Leave(t wire.Topic) {
	m.moving.Lock()
	defer m.moving.Unlock()
	if !m.Lasting(t) {
		m.incarnation.Topics.Leave(t, m)
		m.forget(t)
	}
}

// Unfollow ends a membership of any kind, and tells the client if there was one.
func (m *Member) Unfollow(t wire.Topic) {
	m.moving.Lock()
	defer m.moving.Unlock()
	if m.incarnation.Topics.Leave(t, m) {
		m.forget(t)
		m.Left(t.Name, wire.Left, "the user is no longer a member of this group")
	}
}

// Lasting tells whether the session follows t.
func (m *Member) Lasting(t wire.Topic) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.in[t]
}

// Followed returns the groups that the session follows.
func (m *Member) Followed() (all []wire.Topic) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for t, lasting := range m.in {
		if lasting {
			all = append(all, t)
		}
	}
	return all
}

// Topics returns the topics that the session is in, or about to join, in no order.
func (m *Member) Topics() []wire.Topic {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.in))
}

// End ends all memberships of a session that has ended. No new ones can begin.
func (m *Member) End() {
	m.mu.Lock()
	in := m.in
	m.in, m.ended = nil, true
	m.mu.Unlock()
	for t := range in {
		m.incarnation.count(t, -1)
		m.incarnation.Topics.Leave(t, m)
	}
}

// Removed tells the client that it was removed from t, for topic.Member.
func (m *Member) Removed(t wire.Topic, code wire.Code, text string) {
	m.moving.Lock()
	defer m.moving.Unlock()
	if m.Lasting(t) { // Follow has added the session again since Clear removed it
		return
	}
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

func (m *Member) enter(t wire.Topic, lasting bool, limit int) *wire.Error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.hasLocked(t):
	case m.ended:
		return &wire.Error{Code: wire.Left}
	case len(m.in) >= limit:
		return wire.Errorf(wire.Refused, "a session may be in %d groups and services at most", limit)
	default:
		m.incarnation.count(t, 1)
	}
	if m.in == nil {
		m.in = map[wire.Topic]bool{}
	}
	m.in[t] = m.in[t] || lasting
	return nil
}

func (m *Member) forget(t wire.Topic) {
	m.answering.Lock()
	defer m.answering.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.hasLocked(t) {
		m.incarnation.count(t, -1)
	}
	delete(m.in, t)
}
