package store

import (
	"bytes"
	"math"
)

// complete adds to a reply what the attributes say about its contents. They are read after the reply, so
// they may be newer than its At.
func complete(a Answerer, q Query, r *Reply) error {
	if _, hasData := q.(FeedQuery); !hasData {
		for i := range r.Changes {
			r.Changes[i].Data = "" // that of the Tail may be outdated, see AddDataToReply
		}
	}
	switch q := q.(type) {
	case SyncQuery:
		if err := q.addMuted(askingOf(a), r); err != nil {
			return err
		}
		return addStates(a, r, q.User)
	case DeviceQuery:
		if err := q.addPrefers(askingOf(a), r); err != nil {
			return err
		}
		if err := addRoomChanges(askingOf(a), &q, r); err != nil {
			return err
		}
		return addStates(a, r, q.User)
	case ListQuery:
		if err := DescribeHeads(askingOf(a), q.Tenant, q.User, r.Heads); err != nil {
			return err
		}
		// A room's state is read after its head, and may be newer. A client that took it for the head's state would
		// ignore the change, and so miss the messages that it has made readable.
		for i := range r.Heads {
			r.Heads[i].Room.At = min(r.Heads[i].Room.At, r.At)
		}
		return addStates(a, r, q.User)
	case PageQuery:
		return addStates(a, r, q.User)
	case PickQuery:
		return addStates(a, r, q.User)
	case RefsQuery:
		err := addStates(a, r, q.User)
		hideReactions(r)
		return err
	case FormerQuery:
		return addStates(a, r, q.User)
	case PagesQuery:
		if q.Of != OwnMessages {
			return addStates(a, r, q.User)
		}
	}
	return nil
}

// lookups collects ranges of attributes for one query.
type lookups struct {
	ranges []AttributeRange
	uses   []func([]Attribute)

	onlyKeys bool // see AttributesQuery
}

// add has use called with the attributes of a range in the conversation of c.
func (l *lookups) add(c *Change, keys Keys, use func([]Attribute)) {
	l.addOn(NamespaceOf(&c.Op), keys, use)
}

// addOn is add for any namespace.
func (l *lookups) addOn(namespace Namespace, keys Keys, use func([]Attribute)) {
	l.addRange(AttributeRange{Namespace: namespace, Keys: keys}, use)
}

func (l *lookups) addRange(in AttributeRange, use func([]Attribute)) {
	l.ranges, l.uses = append(l.ranges, in), append(l.uses, use)
}

func askingOf(a Answerer) Asking { return func(q Query) (Reply, error) { return q.askOf(a) } }

// ask makes the calls, in their order.
func (l *lookups) ask(ask Asking) error {
	if len(l.ranges) == 0 {
		return nil
	}
	r, err := ask(AttributesQuery{Ranges: l.ranges, OnlyKeys: l.onlyKeys})
	for i := 0; err == nil && i < len(r.Attributes); i++ { // a cluster without a store has none
		l.uses[i](r.Attributes[i])
	}
	return err
}

// addStates gives each message that was revised its State, as a user sees it.
func addStates(a Answerer, r *Reply, user string) error {
	var states, details lookups
	room := MaxStream // for the texts of open messages
	for i := range r.Changes {
		c := &r.Changes[i]
		if c.Kind != Send || c.Gone {
			continue
		}
		states.add(c, Only(StateKey(c.Seq)), func(found []Attribute) {
			if len(found) == 0 {
				return
			}
			s := stateOf(&found[0])
			c.State = &s
			details.addOwn(c, user)
			switch {
			case !s.Open || s.Pieces == 0 && !s.Restarted:
			case s.Length == 0: // the row may have been read before the restart
				c.Payload = nil
			case s.Length <= room:
				room -= s.Length
				details.addPieces(c)
			default:
				s.Revised = 0 // it stays as it was sent, and needs all its revisions
			}
		})
	}
	if err := states.ask(askingOf(a)); err != nil {
		return err
	}
	err := details.ask(askingOf(a))
	for i := 0; err == nil && i < len(r.Changes); i++ {
		if c := &r.Changes[i]; c.State != nil {
			err = catchUpText(a, c, r.At)
		}
	}
	return err
}

// hideReactions is for forwarded messages, whose reader need not be in their conversation.
func hideReactions(r *Reply) {
	for i := range r.Changes {
		if s := r.Changes[i].State; s != nil {
			s.Reactions = nil
		}
	}
}

// addOwn looks for the keys that a user has set on a message.
func (l *lookups) addOwn(c *Change, user string) {
	for i := range c.State.Reactions {
		r := &c.State.Reactions[i]
		l.add(c, Only(reactionKey(c.Seq, attributeSet, r.Key, user)), func(found []Attribute) { r.Own = len(found) > 0 })
	}
}

// addPieces looks for the text of an open message so far. It takes no piece that is newer than the State.
// If the message has ended meanwhile, catchUpText finds its text.
func (l *lookups) addPieces(c *Change) {
	s := c.State
	l.add(c, Keys{pieceKey(c.Seq, 0), pieceKey(c.Seq, s.Length)}, func(found []Attribute) {
		if len(found) == 0 {
			s.Rewritten = math.MaxUint64
			return
		}
		c.Payload = joined(found, s.Length)
	})
}

// catchUpText reads a message again if its payload is older than its State. It was read after the
// change since.
func catchUpText(a Answerer, c *Change, since At) error {
	if c.State.Rewritten <= since || bytes.Equal(sumOf(c.Payload), c.State.Sum) {
		return nil
	}
	again, err := a.Former(OneMessageQuery(&c.Op))
	if err != nil {
		return err
	}
	if len(again.Changes) == 0 || again.Changes[0].Gone {
		Withdraw(c)
	} else {
		c.Payload = again.Changes[0].Payload
	}
	return nil
}

// OneMessageQuery asks for message Seq of an op's conversation.
func OneMessageQuery(o *Op) FormerQuery {
	return FormerQuery{Tenant: o.Tenant, User: UserOf(o.From), With: o.To, Forward: true, After: o.Seq - 1, Before: o.Seq + 1, Limit: 1}
}

// Withdraw makes of a message, or of its revision, what a recall leaves.
func Withdraw(c *Change) { c.Gone, c.Payload, c.Data, c.Refs, c.State = true, nil, "", nil, nil }

// ReplaceText makes of a message, or of its revision, what a later edit leaves.
func ReplaceText(c *Change, text []byte) {
	switch {
	case c.Kind == Send, c.Kind == Edit, Ends(c.Kind):
		c.Payload = text
	case c.Kind == Append, c.Kind == Reappend, c.Kind == Claim:
		Withdraw(c)
	}
}
