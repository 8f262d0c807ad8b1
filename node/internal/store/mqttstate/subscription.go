package mqttstate

import (
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// subscription is the row of a Subscription.
type subscription struct {
	Subscription `cbor:"1,keyasint"`
	// Turn is a number that was drawn when the session last got a message as a member of the share.
	Turn uint64 `cbor:"2,keyasint,omitempty"`
	// Last is the place of that message. Offered is the last place that a HandOver has looked at.
	Last    uint64 `cbor:"3,keyasint,omitempty"`
	Offered uint64 `cbor:"4,keyasint,omitempty"`
	// Unqueued is not 0 if the retained messages up to this one were too many for the queue, if the
	// store was full, or if some are of a private group in which the user is no member.
	Unqueued uint64 `cbor:"5,keyasint,omitempty"`

	session    *session
	slot       int   // in audience.plain
	stuckUntil int64 // see mayOffer; only Maintenance reads it, so no row depends on it
}

// name is the subscription as a client writes it.
func (s *Subscription) name() string { return s.options().Text() }

func (s *Subscription) size() int { return RowBytes + len(s.Share) + len(s.Filter) }

func (s *subscription) key() []byte { return s.session.key(partSubscription, digest(s.name())...) }

// inboxPrefix begins the topics that stand for direct messages. No Publish matches them.
const inboxPrefix = mqttmsg.DirectPrefix

// indexed returns the filter under which the index has s. All devices of a user share an inbox.
func (s *subscription) indexed() string {
	if strings.HasPrefix(s.Filter, inboxPrefix) {
		return inboxPrefix + s.session.client().User()
	}
	return s.Filter
}

// index finds the subscriptions of a tenant that match a topic.
type index struct {
	filters filter.Set[*audience]
	shapes  map[filter.Shape]int // filters with wildcards
	shares  map[string]*share    // by row

	userShapes map[userShape]int // subscriptions
	shapesOf   map[string]int    // how many of these keys each user has
}

// audience has the subscriptions with one filter.
type audience struct {
	plain  []*subscription   // in any order
	shares map[string]*share // by name
	queued int               // subscriptions with a QoS above 0
}

// share has the members of a shared subscription whose QoS is above 0. Others get nothing from here.
type share struct {
	row     string // its name in the routing table
	members map[*subscription]struct{}
}

func (l *State) addSubscription(sub *subscription) {
	s := sub.session
	if s.subscriptions == nil {
		s.subscriptions = map[string]*subscription{}
	}
	s.subscriptions[sub.name()] = sub
	l.countUser(s.client(), 0, 1)
	if sub.Share != "" && sub.QoS == 0 {
		return
	}
	a := l.audienceOf(s.Tenant, sub.indexed())
	l.tenants[s.Tenant].countShape(sub, 1)
	l.subscribed++
	if sub.QoS > 0 {
		l.countQueued(a, 1)
	}
	if sub.Share == "" {
		sub.slot, a.plain = len(a.plain), append(a.plain, sub)
		return
	}
	if a.shares == nil {
		a.shares = map[string]*share{}
	}
	if a.shares[sub.Share] == nil {
		group := &share{filter.Row(s.Tenant, sub.name()).Name, map[*subscription]struct{}{}}
		a.shares[sub.Share], l.tenants[s.Tenant].shares[group.row] = group, group
	}
	a.shares[sub.Share].members[sub] = struct{}{}
}

// audienceOf adds a filter to the index, unless that has it.
func (l *State) audienceOf(tenant, name string) *audience {
	x := l.tenants[tenant]
	if x == nil {
		x = &index{
			shapes: map[filter.Shape]int{}, shares: map[string]*share{},
			userShapes: map[userShape]int{}, shapesOf: map[string]int{},
		}
		l.tenants[tenant] = x
	}
	a, found := x.filters.Get(name)
	if found {
		return a
	}
	a = &audience{}
	x.filters.Put(name, a)
	if shape := filter.ShapeOf(name); shape != "" {
		x.shapes[shape]++
	}
	return a
}

func (l *State) removeSubscription(sub *subscription) {
	delete(sub.session.subscriptions, sub.name())
	l.countUser(sub.session.client(), 0, -1)
	if sub.Share != "" && sub.QoS == 0 {
		return
	}
	x, name := l.tenants[sub.session.Tenant], sub.indexed()
	a, _ := x.filters.Get(name)
	x.countShape(sub, -1)
	l.subscribed--
	l.shrunk = true
	if sub.QoS > 0 {
		l.countQueued(a, -1)
	}
	if sub.Share == "" {
		a.removePlain(sub)
	}
	if group := a.shares[sub.Share]; group != nil {
		delete(group.members, sub)
		if len(group.members) == 0 {
			delete(a.shares, sub.Share)
			delete(x.shares, group.row)
		}
	}
	if len(a.plain)+len(a.shares) > 0 {
		return
	}
	x.filters.Delete(name)
	shape := filter.ShapeOf(name)
	x.shapes[shape]--
	if x.shapes[shape] <= 0 {
		delete(x.shapes, shape)
	}
	if x.filters.Len() == 0 {
		delete(l.tenants, sub.session.Tenant)
	}
}

func (a *audience) removePlain(sub *subscription) {
	last := len(a.plain) - 1
	moved := a.plain[last]
	a.plain[sub.slot], moved.slot = moved, sub.slot
	a.plain = slices.Delete(a.plain, last, last+1)
}

// unqueued returns the Answer.At of a Subscribe that has taken effect. s may be nil.
func (s *session) unqueued(c *Subscribe) uint64 {
	if s == nil {
		return 0
	}
	if sub := s.subscriptions[c.Subscription.name()]; sub != nil {
		return sub.Unqueued
	}
	return 0
}

func (b *batch) subscribe(op *Op, s *session, c *Subscribe) wire.Code {
	sub := &subscription{Subscription: c.Subscription, session: s}
	old := s.subscriptions[sub.name()]
	if sub.Filter == "" || sub.QoS > 2 || sub.Share != "" && sub.NoLocal {
		return wire.BadRequest
	}
	if !b.mayAddSubscription(s, sub.Filter, old == nil) || old == nil && !b.fits(op, sub.size()) {
		return wire.Full
	}
	code := wire.OK
	switch {
	case sub.opensInbox():
		code = b.queueUnread(sub)
	case !c.Retained || sub.QoS == 0 || sub.Share != "":
	case op.StoreFull: // a client that returns repeats its subscriptions, and must still get to its queue
		sub.Unqueued = b.next()
	default:
		code = b.queueRetained(sub)
	}
	if code != wire.OK {
		return code
	}
	if old != nil {
		sub.Last, sub.Offered = old.Last, old.Offered
	}
	b.unsubscribe(s, sub.name())
	b.addSubscription(sub)
	b.set(sub.key(), sub)
	b.count(s.Tenant, 0, sub.size())
	return wire.OK
}

func (b *batch) unsubscribe(s *session, name string) {
	sub := s.subscriptions[name]
	if sub == nil {
		return
	}
	b.removeSubscription(sub)
	delete(b.turned, sub)
	b.delete(sub.key())
	b.count(s.Tenant, 0, -sub.size())
}
