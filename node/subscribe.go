package node

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/gateway"
	"imroute/node/internal/access"
	"imroute/node/internal/filter"
	"imroute/node/internal/spread"
	"imroute/node/own"
	"imroute/node/route"
	"imroute/raftfsm"
)

// Subscribe gives a session the messages that match a filter, or its part of those of a share. It
// does not look at the session's token. stored says that the session gets most of them from the
// store instead. Subscribe may wait for the store if the filter names a private group.
//
// answered is called once, from any goroutine, and must not block. After nil, every message that is
// published later, at any node, reaches the session. After an error, call Unsubscribe.
func (c clients) Subscribe(s *gateway.Session, subscription string, stored bool, answered func(*wire.Error)) {
	a := s.Attachment.(*attached)
	row, why := c.rowFor(s, subscription)
	if why != nil {
		answered(why)
		return
	}
	joined := func(why *wire.Error) {
		if why != nil {
			answered(why)
			return
		}
		a.life.joins.Await(answered)
	}
	switch row.Kind {
	case wire.TopicGroup:
		enter := func(bool) { a.member.Subscribe(row, joined) }
		if why := c.n.access.Enter(c.n.ctx, access.SeatOf(s.Client(), row.Name), enter); why != nil {
			answered(why)
		}
	case wire.TopicShare:
		other := storedRow(row)
		if stored {
			row, other = other, row
		}
		a.member.Subscribe(row, joined)
		a.member.Leave(other)
	default:
		a.member.Subscribe(row, joined)
	}
}

// rowFor returns the row of a new subscription, or the limit that forbids it.
func (c clients) rowFor(s *gateway.Session, subscription string) (row wire.Topic, why *wire.Error) {
	if c.n.fsm.FeatureLevel() < raftfsm.FilterFeatureLevel {
		return row, wire.Errorf(wire.Unavailable,
			"this cluster does not know filters yet: once all nodes run this version, `imctl cluster upgrade`")
	}
	_, text := filter.Split(subscription)
	if levels := len(filter.ShapeOf(text)); levels > filter.MaxLevels {
		return row, wire.Errorf(wire.Refused, "a filter with wildcards has %d levels: at most %d", levels, filter.MaxLevels)
	}
	row = filter.Row(s.Client().Tenant, subscription)
	topics := s.Attachment.(*attached).life.routed.Topics
	if !topics.HasRoom(row, s.MostGroups()) && topics.Count(storedRow(row)) == 0 {
		return row, wire.Errorf(wire.Refused, "the tenant has as many groups and filters on this node as it may have")
	}
	return row, nil
}

// Unsubscribe ends a subscription at once, if the session has it.
func (c clients) Unsubscribe(s *gateway.Session, subscription string) {
	member := s.Attachment.(*attached).member
	row := filter.Row(s.Client().Tenant, subscription)
	member.Leave(row)
	if row.Kind == wire.TopicShare {
		member.Leave(storedRow(row))
	}
}

func storedRow(share wire.Topic) wire.Topic {
	share.Name = filter.Stored(share.Name)
	return share
}

// subscriptions gives the router the filters, and the guard of private groups. Open makes that later.
func (n *Node) subscriptions() *route.Subscriptions {
	return &route.Subscriptions{
		Filters: n.fsm.Filters,
		Private: func(group wire.Topic) bool { return n.access.Private(group) },
		Enter: func(ctx context.Context, client wire.ClientID, group string, enter func()) *wire.Error {
			return n.access.Enter(ctx, access.SeatOf(client, group), func(bool) { enter() })
		},
	}
}

// newJoins makes the part that finds out when all nodes know an incarnation's topics.
func (n *Node) newJoins(propose spread.Propose) *spread.Joins {
	return spread.New(spread.Config{
		Propose: propose, Applied: n.fsm.Applied, Prove: n.quorum.Prove,
		Everywhere: func(ctx context.Context, index uint64) error { return n.ops.Everywhere(ctx, index) },
		Nudge: func(ctx context.Context) {
			_, _ = n.quorum.Propose(ctx, &raftfsm.Command{Kind: raftfsm.KindNoop}) // it only saves time
		},
		Publishers: func() bool {
			return slices.ContainsFunc(n.fsm.Nodes(), func(node raftfsm.Node) bool { return node.Addrs.MQTT != "" })
		},
	})
}

// topicsOf is ops.Config.Joined.
func topicsOf(h own.Holder) (transport string, topics []wire.Topic) {
	s, ok := h.(*gateway.Session)
	if !ok {
		return "", nil
	}
	topics = s.Attachment.(*attached).member.Topics()
	for _, name := range s.OwnTopics() {
		topics = append(topics, groupOf(s, name))
	}
	return s.Transport(), topics
}
