package node

import (
	"context"
	"net"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/gateway"
	"imroute/node/hold"
	"imroute/raftfsm"
)

// joinAtLogin makes a session a member of the groups that its login named. The caller registers the
// session next. The cluster then has agreed to the memberships before it answers the registration.
// After the welcome, the caller tells the client with refused which groups it is not in. An error
// means that the members of a private group cannot be read, so the client has to try again.
func (c clients) joinAtLogin(ctx context.Context, s *gateway.Session, a *attached, groups []string) (refused func(), err error) {
	var mu sync.Mutex
	failed := map[string]*wire.Error{}
	var late []chan struct{} // of joins that may be answered only after the registration
	for _, g := range groups {
		answered := make(chan struct{})
		tell := func(why *wire.Error) {
			if why != nil {
				mu.Lock()
				failed[g] = why
				mu.Unlock()
			}
			close(answered)
		}
		why := c.n.enterGroup(ctx, s, g, func(bool) {
			if !a.member.Join(groupOf(s, g), tell) {
				late = append(late, answered)
			}
		})
		switch {
		case why == nil:
		case why.Code == wire.Unavailable:
			return nil, &wire.Error{Code: wire.Busy, Text: why.Text}
		default:
			tell(why)
		}
	}
	for _, answered := range late {
		select {
		case <-answered:
		case <-ctx.Done():
		}
	}
	return func() {
		mu.Lock()
		defer mu.Unlock()
		for g, why := range failed {
			s.Left(g, why.Code, why.Text)
		}
	}, nil
}

// openMembers asks another node for a stream about the members of groups. It is an Opening without
// an id, and has the incarnation in place of the epoch.
func (n *Node) openMembers(ctx context.Context, to raftfsm.Holder) (net.Conn, error) {
	req, err := wire.Marshal(hold.Opening{Epoch: wire.Epoch(to.Incarnation)})
	if err != nil {
		return nil, err
	}
	return n.program.DialAt(ctx, to.Node, req)
}

func (n *Node) tellMembers(q hold.Opening) (func(net.Conn), error) {
	l := n.present.Load()
	if l == nil || l.Incarnation() != wire.Incarnation(q.Epoch) {
		return nil, wire.Errorf(wire.NotOwner, "this incarnation has ended")
	}
	return func(c net.Conn) { n.presence.Tell(c, l.routed.Topics) }, nil
}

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

func (c clients) Join(s *gateway.Session, group string, id uint64) {
	why := c.n.enterGroup(c.n.ctx, s, group, func(bool) {
		s.Attachment.(*attached).member.Join(groupOf(s, group), joined(s, id))
	})
	if why != nil {
		joined(s, id)(why)
		closeIfUndecided(s, why)
	}
}

func (c clients) Leave(s *gateway.Session, group string, id uint64) {
	s.Attachment.(*attached).member.Leave(groupOf(s, group))
	s.Result(id, wire.Left, "", "")
}

func (c clients) Serve(s *gateway.Session, service string, limit int, id uint64) {
	why := c.n.knowsTopics()
	if why == nil {
		why = c.n.rules().Serve(s.Grants(), s.Client(), service)
	}
	if why != nil {
		joined(s, id)(why)
		return
	}
	s.Attachment.(*attached).member.Serve(serviceOf(s.Client().Tenant, service), limit, joined(s, id))
}

func (c clients) Unserve(s *gateway.Session, service string, id uint64) {
	s.Attachment.(*attached).member.Leave(serviceOf(s.Client().Tenant, service))
	s.Result(id, wire.Left, "", "")
}

func (n *Node) rules() auth.Rules {
	return auth.Rules{Dev: n.cfg.Dev, FriendsOnly: n.cfg.Friends != nil}
}

// mayJoin returns an error if the session's token or a limit forbids a join. See also enterGroup.
func (n *Node) mayJoin(s *gateway.Session, group string) *wire.Error {
	if why := n.knowsTopics(); why != nil {
		return why
	}
	if may, decided, by := s.Grants().Join(wire.TopicGroup, group); decided && !may {
		return wire.Errorf(wire.Forbidden, "%s does not let this client join group %q", by, group)
	}
	if l := n.present.Load(); l != nil && !l.routed.Topics.HasRoom(groupOf(s, group), s.MostGroups()) {
		return wire.Errorf(wire.Refused, "the tenant has as many groups on this node as it may have")
	}
	return nil
}

// knowsTopics returns nil once all nodes of the cluster can hold groups and services.
func (n *Node) knowsTopics() *wire.Error {
	if n.fsm.FeatureLevel() >= raftfsm.TopicFeatureLevel {
		return nil
	}
	return &wire.Error{Code: wire.Refused, Text: "this cluster does not know groups and services yet: " +
		"once all nodes run this version, `imctl cluster upgrade`"}
}
