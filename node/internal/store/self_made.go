package store

import (
	"imroute/mesh/wire"
	"imroute/node/internal/store/mqttstate"
)

// A membership that a client has made for itself is self-made, and counts only while the client has a grant: see
// access.Policy.CountsSelfMade. An empty attribute on the user's namespace marks it:
//
//	j group
//
// A membership without one is the back end's. That includes all those from before Format9.
//
// A membership that has ended still covers the messages up to its end, also those from after its grant. So from Format11
// on, a leave replaces the mark by another one, which makes all of the user's former memberships there need a grant:
//
//	J group
const (
	attributeSelfMade       = 'j'
	attributeFormerSelfMade = 'J'
)

func selfMadeKey(group string) []byte { return append([]byte{attributeSelfMade}, group...) }

func formerSelfMadeKey(group string) []byte { return append([]byte{attributeFormerSelfMade}, group...) }

func (d *Txn[K]) needLeave(o *Op) {
	d.needMembers(o)
	if o.FormerMarks {
		d.needAttribute(d.maker(o)[0], selfMadeKey(o.To.Name))
	}
}

// unmark deletes the mark of a membership that ends.
func (d *Txn[K]) unmark(o *Op) {
	user, key := d.maker(o)[0], selfMadeKey(o.To.Name)
	if o.FormerMarks && d.attribute(user, key) != nil {
		d.putAttribute(user, Attribute{Key: formerSelfMadeKey(o.To.Name)})
	}
	d.dropAttribute(user, key)
}

// FormerSelfMadeGroups returns the groups in which a self-made membership of a user has ended.
func FormerSelfMadeGroups(ask Asking, user wire.ClientID) (groups []string, _ error) {
	var l lookups
	l.addOn(Namespace{Tenant: user.Tenant, User: user.ID}, Under([]byte{attributeFormerSelfMade}), func(found []Attribute) {
		groups = MarkedGroups(found)
	})
	err := l.ask(ask)
	return groups, err
}

// confirm answers the Join of a user who is a member already. The back end's Join takes over a self-made membership.
// That is a change, because the user's sessions without a grant must begin to follow the group.
func (d *Txn[K]) confirm(o *Op) Answer {
	me, key := d.maker(o), selfMadeKey(o.To.Name)
	if o.Sender != 0 || d.attribute(me[0], key) == nil {
		return Answer{Code: wire.Joined}
	}
	d.dropAttribute(me[0], key)
	m, c := d.Members[me], d.add(*o, Place[K]{Conversation: d.conv})
	c.before = m.Changed
	m.Changed, m.Dirty = c.At, true
	return Answer{Code: wire.Joined, At: c.At}
}

// SelfMadeMarks returns the range of a user's marks.
func SelfMadeMarks(tenant, user string) AttributeRange {
	return AttributeRange{Namespace: Namespace{Tenant: tenant, User: user}, Keys: Under([]byte{attributeSelfMade})}
}

// MarkedGroups returns the groups that the attributes of that range name.
func MarkedGroups(marks []Attribute) (groups []string) {
	for _, n := range marks {
		groups = append(groups, string(n.Key[1:]))
	}
	return groups
}

// SelfMadeGroups returns the groups in which a user's membership is self-made.
func SelfMadeGroups(ask Asking, tenant, user string) ([]string, error) {
	groups, err := SelfMadeGroupsOfEach(ask, []wire.ClientID{{Tenant: tenant, ID: user}})
	return groups[0], err
}

// SelfMadeGroupsOfEach is SelfMadeGroups for several users, in one query.
func SelfMadeGroupsOfEach(ask Asking, users []wire.ClientID) ([][]string, error) {
	var l lookups
	groups := make([][]string, len(users))
	for i, user := range users {
		l.addRange(SelfMadeMarks(user.Tenant, user.ID), func(found []Attribute) { groups[i] = MarkedGroups(found) })
	}
	return groups, l.ask(ask)
}

// AreSelfMade reports for each membership whether it exists and is self-made.
func AreSelfMade(ask Asking, memberships []mqttstate.Membership) ([]bool, error) {
	var l lookups
	selfMade := make([]bool, len(memberships))
	for i, m := range memberships {
		l.addOn(Namespace{Tenant: m.Tenant, User: m.User}, Only(selfMadeKey(m.Group)), func(found []Attribute) {
			selfMade[i] = len(found) > 0
		})
	}
	return selfMade, l.ask(ask)
}

// WithoutSelfMade completes mqttstate.Rows.Members. exists says which of the memberships exist, and is changed
// in place. read returns the attributes of each range.
func WithoutSelfMade(memberships []mqttstate.Membership, exists []bool, read func([]AttributeRange) ([][]Attribute, error)) ([]bool, error) {
	var ranges []AttributeRange
	var indexes []int
	for i, m := range memberships {
		if exists[i] {
			ranges = append(ranges, AttributeRange{Namespace: Namespace{Tenant: m.Tenant, User: m.User}, Keys: Only(selfMadeKey(m.Group))})
			indexes = append(indexes, i)
		}
	}
	if len(ranges) == 0 {
		return exists, nil
	}
	marks, err := read(ranges)
	if err != nil {
		return nil, err
	}
	for n, i := range indexes {
		exists[i] = len(marks[n]) == 0
	}
	return exists, nil
}
