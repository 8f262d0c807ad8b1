package session

import (
	"imroute/mesh/wire"
	"imroute/node/gateway"
	"imroute/raftfsm"
)

// groupOf is a group as a session names it.
func groupOf(s *gateway.Session, name string) wire.Topic {
	return wire.Topic{Tenant: s.Client().Tenant, Kind: wire.TopicGroup, Name: name}
}

// serviceOf is a service as a session names it.
func serviceOf(tenant, name string) wire.Topic {
	return wire.Topic{Tenant: tenant, Kind: wire.TopicService, Name: name}
}

// joined returns a function that answers a join frame with this id.
func joined(s *gateway.Session, id uint64) func(*wire.Error) {
	return func(why *wire.Error) {
		if why != nil {
			s.Result(id, why.Code, "", why.Text)
			return
		}
		s.Result(id, wire.Joined, "", "")
	}
}

func (c *Clients) Join(s *gateway.Session, group string, id uint64) {
	why := c.enterGroup(c.ctx, s, group, func(bool) {
		stateOf(s).member.Join(groupOf(s, group), joined(s, id))
	})
	if why != nil {
		joined(s, id)(why)
		closeIfUndecided(s, why)
	}
}

func (c *Clients) Leave(s *gateway.Session, group string, id uint64) {
	stateOf(s).member.Leave(groupOf(s, group))
	s.Result(id, wire.Left, "", "")
}

func (c *Clients) Serve(s *gateway.Session, service string, limit int, id uint64) {
	why := c.knowsTopics()
	if why == nil {
		why = c.Rules.Serve(s.Grants(), s.Client(), service)
	}
	if why != nil {
		joined(s, id)(why)
		return
	}
	stateOf(s).member.Serve(serviceOf(s.Client().Tenant, service), limit, joined(s, id))
}

func (c *Clients) Unserve(s *gateway.Session, service string, id uint64) {
	stateOf(s).member.Leave(serviceOf(s.Client().Tenant, service))
	s.Result(id, wire.Left, "", "")
}

// mayJoin returns an error if the session's token or a limit forbids a join. See also enterGroup.
func (c *Clients) mayJoin(s *gateway.Session, group string) *wire.Error {
	if why := c.knowsTopics(); why != nil {
		return why
	}
	if may, decided, by := s.Grants().Join(wire.TopicGroup, group); decided && !may {
		return wire.Errorf(wire.Forbidden, "%s does not let this client join group %q", by, group)
	}
	if l := c.Life(); l != nil && !l.Routed.Topics.HasRoom(groupOf(s, group), s.MostGroups()) {
		return wire.Errorf(wire.Refused, "the tenant has as many groups on this node as it may have")
	}
	return nil
}

// knowsTopics returns nil once all nodes of the cluster can hold groups and services.
func (c *Clients) knowsTopics() *wire.Error {
	if c.Table.FeatureLevel() >= raftfsm.TopicFeatureLevel {
		return nil
	}
	return &wire.Error{Code: wire.Refused, Text: "this cluster does not know groups and services yet: " +
		"once all nodes run this version, `imctl cluster upgrade`"}
}
