package handler

import (
	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/gateway"
)

// subscribe gives a session the messages that match a filter, or its part of those of a share. It
// does not look at the session's token. stored says that the session gets most of them from the
// store instead. subscribe may wait for the store if the filter names a private group.
//
// answered is called once, from any goroutine, and must not block. After nil, every message that is
// published later, at any node, reaches the session. After an error, call unsubscribe.
func (c *Clients) subscribe(s *gateway.Session, subscription string, stored bool, answered func(*wire.Error)) {
	a := stateOf(s)
	why := c.Policy.Subscribe(c.ctx, s, subscription, func(row wire.Topic) {
		if row.Kind != wire.TopicShare {
			c.enterRow(a, row, answered)
			return
		}
		other := filter.StoredRow(row)
		if stored {
			row, other = other, row
		}
		c.enterRow(a, row, answered)
		a.leaveRow(other)
	})
	if why != nil {
		answered(why)
	}
}

// enterRow makes a session a member of a row, if its part of the shared limits has room for that.
func (c *Clients) enterRow(a *state, row wire.Topic, answered func(*wire.Error)) {
	done := func() {}
	var added int32
	if !a.member.Has(row) {
		used := func() int { return max(c.Table.Stats().Holdings, a.incarnation.Routed.Topics.Stats().Memberships) }
		why := roomForTopic(int(a.subscribed.Load()), used)
		if why == nil {
			done, why = c.listings.claim(row, a.member.Client().User())
		}
		if why != nil {
			answered(why)
			return
		}
		added = 1
	}
	finish := func(why *wire.Error) {
		done()
		answered(why)
	}
	a.subscribed.Add(added)
	a.member.Subscribe(row, func(why *wire.Error) {
		if why != nil {
			a.subscribed.Add(-added)
			finish(why)
			return
		}
		a.incarnation.Joins.Await(finish)
	})
}

func (a *state) leaveRow(row wire.Topic) {
	if a.member.Has(row) {
		a.subscribed.Add(-1)
		a.member.Leave(row)
	}
}

// unsubscribe ends a subscription at once, if the session has it.
func (c *Clients) unsubscribe(s *gateway.Session, subscription string) {
	a := stateOf(s)
	row := filter.Row(s.Client().Tenant, subscription)
	a.leaveRow(row)
	if row.Kind == wire.TopicShare {
		a.leaveRow(filter.StoredRow(row))
	}
}

// Topics implements gateway.Backend.
func (c *Clients) Topics(s *gateway.Session) []wire.Topic {
	topics := stateOf(s).member.Topics()
	for _, name := range s.OwnTopics() {
		topics = append(topics, groupOf(s, name))
	}
	return topics
}
