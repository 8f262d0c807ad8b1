package store

import (
	"iter"

	"imroute/mesh/wire"
)

// From Format7 on, a store keeps an index of each long list: the rank and the unread messages of each direct
// conversation, and their total. Groups are not in it, because one message would change the index of each
// member. This file says what a batch means for such an index. The stores derive it from their other rows.

const (
	// IndexedList is the number of conversations from which a list gets an index. Other users pay nothing for it.
	IndexedList = 128
	// IndexStep is the number of rows that an op of kind Index looks at.
	IndexStep = 256
)

// ListUpdate is what a batch has done to one conversation in one user's list.
type ListUpdate struct {
	Last    At   // the last new message that the user may read; 0: none
	Unread  int  // new messages that count as unread
	Recount bool // more has happened, so the store must read the conversation
	Grown   bool // the store should check whether the list has become long
}

// Merge returns the effect of both updates.
func (u ListUpdate) Merge(other ListUpdate) ListUpdate {
	return ListUpdate{
		Last: max(u.Last, other.Last), Unread: u.Unread + other.Unread,
		Recount: u.Recount || other.Recount, Grown: u.Grown || other.Grown,
	}
}

// ListUpdates yields the updates of direct conversations after d has applied its ops. Several may be for one namespace.
func ListUpdates[K comparable](d *Txn[K]) iter.Seq2[Namespace, ListUpdate] {
	return func(yield func(Namespace, ListUpdate) bool) {
		for i := range d.Fresh {
			c := &d.Fresh[i]
			if c.Kind != Send || c.To.Kind != wire.ToClient {
				continue
			}
			u := ListUpdate{Last: c.At, Grown: isSample(c.At) && d.beganWith(c, d.Places[i].Conversation)}
			if !yield(NamespaceOf(&c.Op), u) {
				return
			}
			if !c.Imported {
				u.Unread = 1
			}
			if !c.Withheld && c.To.Name != UserOf(c.From) && !yield(otherNamespace(&c.Op), u) {
				return
			}
		}
		for i := range d.ops {
			o, u := &d.ops[i], ListUpdate{Recount: true}
			if o.Kind == Send || !changesLists(o) {
				continue
			}
			if !yield(NamespaceOf(o), u) || (kinds[o.Kind].Removes != NoMessage || o.Kind == CancelJob) && !yield(otherNamespace(o), u) {
				return
			}
		}
	}
}

// ListUsers returns the keys of all users that ListUpdates can yield, some of them twice.
func ListUsers[K comparable](d *Txn[K]) (users []K) {
	for i := range d.ops {
		if o := &d.ops[i]; changesLists(o) {
			users = append(users, d.user(o.Tenant, UserOf(o.From)), d.user(o.Tenant, o.To.Name))
		}
	}
	return users
}

func changesLists(o *Op) bool {
	if o.Kind == Finish || o.Kind == Commit || o.Kind == CancelJob || o.Kind == SetAside && o.Queueing != nil { // they may mark or recall
		return o.To.Kind == wire.ToClient && o.To.Name != UserOf(o.From)
	}
	return o.To.Kind == wire.ToClient && kinds[o.Kind].Audience != Unheard && !kinds[o.Kind].Revises
}

// otherNamespace is NamespaceOf for the other user of a direct conversation.
func otherNamespace(o *Op) Namespace {
	return Namespace{Tenant: o.Tenant, User: o.To.Name, With: Address{Name: UserOf(o.From)}}
}

// isSample is true for one change in eight, because counting a list costs more than storing a message. The
// multiplicative hash also reaches each of several users who take turns.
func isSample(at At) bool { return uint64(at)*0x9e3779b97f4a7c15>>61 == 0 }

// beganWith reports whether the batch of a direct message has written its author's membership, as the first does.
// So does the recipient's read mark, which also sets Changed.
func (d *Txn[K]) beganWith(c *Change, conv K) bool {
	m := d.Members[[2]K{d.user(c.Tenant, UserOf(c.From)), conv}]
	return m != nil && m.Dirty && (m.Changed == 0 || !d.IgnoresMarks)
}

// MutedAttribute returns the key of an attribute on a user's namespace, and its first byte if the conversation is muted.
// The key ends with the name in the address.
func MutedAttribute(with Address) (key []byte, muted byte) {
	return preferenceKey(attributePreferred, with), preferMuted
}
