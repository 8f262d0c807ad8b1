package store

import "imroute/mesh/wire"

// This file has the rules for what devices must learn of later, however long they were away: that
// messages were deleted, and that a membership ended. They apply if Txn.Remembers is set.

// Span is a membership in a group that has ended. The messages after Joined, up to Until, were for
// the user.
type Span struct {
	Group  string `cbor:"1,keyasint"`
	Joined Seq    `cbor:"2,keyasint,omitempty"`
	Until  Seq    `cbor:"3,keyasint,omitempty"`
	Left   At     `cbor:"4,keyasint,omitempty"` // the Leave; 0: the user was deleted since
	// Cleared is the change that deleted the last of these messages, or the user. 0: none has.
	Cleared At `cbor:"5,keyasint,omitempty"`
}

// IsOpen reports whether a span may still have messages.
func IsOpen(s *Span) bool { return s.Cleared == 0 && s.Until > s.Joined }

// Deletion says that the change At deleted the messages of a conversation up to Seq. It outlives that
// change.
type Deletion struct {
	To  Address `cbor:"1,keyasint"`
	Seq Seq     `cbor:"2,keyasint"`
	At  At      `cbor:"3,keyasint"`
	// Erased says that a user of this direct conversation was deleted, and that nothing was said
	// since. No list has the conversation.
	Erased bool `cbor:"4,keyasint,omitempty"`
}

// Nobody is the author of what a deleted user wrote in groups.
const Nobody = "(deleted)"

// IsErased reports whether lists leave out a conversation whose last message is top. Only an Erase
// sets Joined in a direct conversation.
func IsErased(m *Membership, top Seq) bool {
	return m.To.Kind == wire.ToClient && m.Joined > 0 && top <= m.Joined
}

// leave ends a membership.
func (d *Txn[K]) leave(o *Op) Answer {
	me := d.maker(o)
	m, conv := d.Members[me], d.conv
	if m == nil {
		return Answer{Code: wire.Left}
	}
	d.Members[me] = nil
	d.dropPreferences(UserOf(o.From), o.To)
	d.unmark(o)
	c := d.add(*o, Place[K]{Conversation: conv})
	if d.Remembers {
		c.Seq, c.before = d.Tops[conv].Seq, m.Changed
		if d.Ended == nil {
			d.Ended = map[At]Span{}
		}
		d.Ended[c.At] = Span{Group: o.To.Name, Joined: m.Joined, Until: c.Seq, Left: c.At}
	}
	return Answer{Code: wire.Left, At: c.At}
}

// forget makes a change of a deletion. The store deletes the messages.
func (d *Txn[K]) forget(op *Op) Answer {
	o, conv := *op, d.conv
	top := d.Tops[conv].Seq
	o.Seq = min(o.Seq, top)
	switch {
	case !d.Remembers:
		return Answer{Code: wire.OK}
	case o.Seq == 0: // nothing is deleted, and the maker learns the last number, even if that message is gone
		return Answer{Code: wire.OK, Seq: top}
	}
	if d.forgotten == nil {
		d.forgotten = map[K]Seq{}
	}
	d.forgotten[conv] = max(d.forgotten[conv], o.Seq)
	d.dropRevisions(0, o.Seq)
	return Answer{Code: wire.OK, At: d.add(o, Place[K]{conv, top}).At}
}

// erase takes a user out of a conversation. The store deletes messages and marks.
func (d *Txn[K]) erase(op *Op) Answer {
	o, conv, top := *op, d.conv, d.Tops[d.conv].Seq
	switch {
	case !d.Remembers, o.To.Kind == wire.ToGroup && d.Members[d.maker(op)] != nil:
		return Answer{Code: wire.Refused}
	case o.To.Kind == wire.ToGroup:
		o.Seq = top
		return Answer{Code: wire.OK, At: d.add(o, Place[K]{Conversation: conv}).At}
	case o.Seq != top: // a message has come since, and begins the conversation anew
		o.Kind = Forget
		d.dropPreferences(UserOf(o.From), o.To)
		return d.forget(&o)
	}
	a := d.forget(&o)
	if a.At == 0 {
		return a
	}
	// The memberships stay, because they lead the devices of both users to the Deletion.
	user, other := UserOf(o.From), o.To.Name
	for _, of := range [][2]string{{user, other}, {other, user}} {
		m := &Membership{To: Address{Name: of[1]}, Joined: top, Read: top, Changed: a.At, Dirty: true}
		d.Members[[2]K{d.user(o.Tenant, of[0]), conv}] = m
		d.dropPreferences(of[0], m.To)
	}
	return a
}
