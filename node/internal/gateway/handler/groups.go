package handler

import (
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/gateway"
	"imroute/node/internal/hooks/admission"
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
	why := c.Policy.Join(c.ctx, s, group, func(bool) {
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

// Resume implements gateway.Backend. The frame follows the joins that wait for a hook.
func (c *Clients) Resume(s *gateway.Session, f *wire.Frame) {
	ticket, received, stored := strings.Clone(f.Ticket), f.Received, f.Count
	hooked{c}.inTurn(s, 0, &admission.Step{Run: func() {
		stateOf(s).replay.Resume(ticket, received, stored)
	}})
}

func (c *Clients) Serve(s *gateway.Session, service string, limit int, id uint64) {
	if why := c.Policy.MayServe(s, service); why != nil {
		joined(s, id)(why)
		return
	}
	stateOf(s).member.Serve(serviceOf(s.Client().Tenant, service), limit, joined(s, id))
}

func (c *Clients) Unserve(s *gateway.Session, service string, id uint64) {
	stateOf(s).member.Leave(serviceOf(s.Client().Tenant, service))
	s.Result(id, wire.Left, "", "")
}

// closeIfUndecided ends a session that could be neither admitted to a group nor refused. SDKs would
// give up the group after a refusal, whereas they ask again in their next session.
func closeIfUndecided(s *gateway.Session, why *wire.Error) {
	if why != nil && why.Code == wire.Unavailable {
		s.Close(wire.Overloaded, why.Text)
	}
}
