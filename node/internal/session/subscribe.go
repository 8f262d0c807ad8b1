package session

import (
	"imroute/mesh/wire"
	"imroute/node/gateway"
	"imroute/node/internal/filter"
	"imroute/node/own"
)

// subscribe gives a session the messages that match a filter, or its part of those of a share. It
// does not look at the session's token. stored says that the session gets most of them from the
// store instead. subscribe may wait for the store if the filter names a private group.
//
// answered is called once, from any goroutine, and must not block. After nil, every message that is
// published later, at any node, reaches the session. After an error, call unsubscribe.
func (c *Clients) subscribe(s *gateway.Session, subscription string, stored bool, answered func(*wire.Error)) {
	a := stateOf(s)
	joined := func(why *wire.Error) {
		if why != nil {
			answered(why)
			return
		}
		a.life.Joins.Await(answered)
	}
	why := c.Policy.Subscribe(c.ctx, s, subscription, func(row wire.Topic) {
		if row.Kind != wire.TopicShare {
			a.member.Subscribe(row, joined)
			return
		}
		other := filter.StoredRow(row)
		if stored {
			row, other = other, row
		}
		a.member.Subscribe(row, joined)
		a.member.Leave(other)
	})
	if why != nil {
		answered(why)
	}
}

// unsubscribe ends a subscription at once, if the session has it.
func (c *Clients) unsubscribe(s *gateway.Session, subscription string) {
	member := stateOf(s).member
	row := filter.Row(s.Client().Tenant, subscription)
	member.Leave(row)
	if row.Kind == wire.TopicShare {
		member.Leave(filter.StoredRow(row))
	}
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
