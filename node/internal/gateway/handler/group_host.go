package handler

import (
	"context"
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/presence"
	"imroute/node/internal/store/coordinator"
)

// GroupHost finds and expels the sessions in a group. It implements access.GroupSessions.
type GroupHost struct {
	Rules       access.TableRules
	Presence    *presence.Presence
	Coordinator *coordinator.Coordinator
	Present     *atomic.Pointer[Incarnation] // as in Config
}

func (h GroupHost) HasCapacity(topic wire.Topic, most int) bool {
	l := h.Present.Load()
	return l == nil || l.Routed.Topics.HasRoom(topic, most)
}

func (h GroupHost) Has(topic wire.Topic) bool {
	l := h.Present.Load()
	return l != nil && l.Routed.Topics.Count(topic) > 0
}

func (h GroupHost) Session(id wire.ClientID, epoch wire.Epoch) access.Client {
	if l := h.Present.Load(); l != nil {
		if s, found := l.Routed.Find(id, epoch).(*gateway.Session); found {
			return s
		}
	}
	return nil
}

func (h GroupHost) Groups() []wire.Topic {
	groups := h.Presence.WatchedGroups()
	if l := h.Present.Load(); l != nil {
		groups = append(groups, l.Routed.Topics.Groups()...)
	}
	return groups
}

func (h GroupHost) members(group wire.Topic) []*routing.Member {
	if l := h.Present.Load(); l != nil {
		return l.Routed.Topics.Members(group)
	}
	return nil
}

func watching(w presence.Observer) access.Visitor {
	return access.Visitor{User: w.Client().User(), Client: w, Watches: true}
}

func present(m *routing.Member) access.Visitor {
	return access.Visitor{User: m.Client().User(), Client: m.Session}
}

func (h GroupHost) Visitors(group wire.Topic) (all []access.Visitor) {
	for _, w := range h.Presence.Watchers(group) {
		all = append(all, watching(w))
	}
	for _, m := range h.members(group) {
		all = append(all, present(m))
	}
	return all
}

func (h GroupHost) Expel(group wire.Topic, users map[string]bool, spares func(access.Visitor) bool, why *wire.Error) {
	excluded := func(v access.Visitor) bool { return users[v.User] && !spares(v) }
	for _, m := range h.members(group) {
		if excluded(present(m)) {
			m.Expel(group, why)
		}
	}
	for user := range users { // the sessions that follow the group
		h.Coordinator.Exclude(group, user)
	}
	for _, m := range h.members(group) { // last, because a session becomes absent before the coordinator forgets it
		if m.Absent() && users[m.Client().User()] {
			m.Unfollow(group)
		}
	}
	if h.Rules.Private(group.Tenant, group.Name) {
		h.Presence.Expel(group, func(w presence.Observer) bool { return excluded(watching(w)) }, why.Text)
	}
}

func (h GroupHost) Bar(group wire.Topic) { h.Coordinator.Exclude(group, "") }

func (h GroupHost) Flush(ctx context.Context) error { return h.Coordinator.Flush(ctx) }
