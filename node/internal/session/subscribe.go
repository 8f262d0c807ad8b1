package session

import (
	"imroute/mesh/wire"
	"imroute/node/gateway"
	"imroute/node/internal/access"
	"imroute/node/internal/filter"
	"imroute/node/own"
	"imroute/raftfsm"
)

// subscribe gives a session the messages that match a filter, or its part of those of a share. It
// does not look at the session's token. stored says that the session gets most of them from the
// store instead. subscribe may wait for the store if the filter names a private group.
//
// answered is called once, from any goroutine, and must not block. After nil, every message that is
// published later, at any node, reaches the session. After an error, call unsubscribe.
func (c *Clients) subscribe(s *gateway.Session, subscription string, stored bool, answered func(*wire.Error)) {
	a := stateOf(s)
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
		a.life.Joins.Await(answered)
	}
	switch row.Kind {
	case wire.TopicGroup:
		enter := func(bool) { a.member.Subscribe(row, joined) }
		if why := c.Access.Enter(c.ctx, access.SeatOf(s.Client(), row.Name), enter); why != nil {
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
func (c *Clients) rowFor(s *gateway.Session, subscription string) (row wire.Topic, why *wire.Error) {
	if c.Table.FeatureLevel() < raftfsm.FilterFeatureLevel {
		return row, wire.Errorf(wire.Unavailable,
			"this cluster does not know filters yet: once all nodes run this version, `imctl cluster upgrade`")
	}
	_, text := filter.Split(subscription)
	if levels := len(filter.ShapeOf(text)); levels > filter.MaxLevels {
		return row, wire.Errorf(wire.Refused, "a filter with wildcards has %d levels: at most %d", levels, filter.MaxLevels)
	}
	row = filter.Row(s.Client().Tenant, subscription)
	topics := stateOf(s).life.Routed.Topics
	if !topics.HasRoom(row, s.MostGroups()) && topics.Count(storedRow(row)) == 0 {
		return row, wire.Errorf(wire.Refused, "the tenant has as many groups and filters on this node as it may have")
	}
	return row, nil
}

// unsubscribe ends a subscription at once, if the session has it.
func (c *Clients) unsubscribe(s *gateway.Session, subscription string) {
	member := stateOf(s).member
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

// TopicsOf is ops.Config.Joined.
func TopicsOf(h own.Holder) (transport string, topics []wire.Topic) {
	s, ok := h.(*gateway.Session)
	if !ok {
		return "", nil
	}
	topics = stateOf(s).member.Topics()
	for _, name := range s.OwnTopics() {
		topics = append(topics, groupOf(s, name))
	}
	return s.Transport(), topics
}
