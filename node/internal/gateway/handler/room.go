package handler

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/base/quota"
	"imroute/raftfsm"
)

// This file divides the room for subscriptions among the clients of a tenant. The table and the
// registry of topics divide it among tenants.

// A session with manyTopics stops at mostTopics, in the table and at its node. Others may go further.
const (
	manyTopics = wire.MaxGroups
	mostTopics = raftfsm.MaxHoldings
	countEvery = 100 // subscriptions; counting takes locks
)

// roomForTopic returns why a session that has so many subscriptions may have no further one, or nil.
// used counts the topics in the table, or the memberships at this node if these are more.
func roomForTopic(has int, used func() int) *wire.Error {
	if has < manyTopics || has%countEvery != 0 || used() < mostTopics {
		return nil
	}
	return wire.Errorf(wire.Overloaded, "the cluster or this node has %d subscriptions, and keeps the rest for sessions with fewer than %d",
		mostTopics, manyTopics)
}

// list names one of the lists of raftfsm.Filters: the shapes of a tenant, or the shares of a filter.
type list struct{ tenant, filter string }

func (l list) limit() quota.Limit {
	if l.filter == "" {
		return raftfsm.MaxShapes
	}
	return raftfsm.MaxShares
}

func (l list) in(f *raftfsm.Filters) []string {
	if l.filter == "" {
		return f.Shapes(l.tenant)
	}
	return f.Shares(l.tenant, l.filter)
}

func (l list) String() string {
	if l.filter == "" {
		return fmt.Sprintf("shapes of filters in tenant %q", l.tenant)
	}
	_, filter, _ := strings.Cut(l.filter, wire.AfterShape)
	return fmt.Sprintf("shares of the filter %q in tenant %q", filter, l.tenant)
}

// listings knows which users of this node have brought the items of long lists. An item counts for the
// first user who needed it, as long as the table has it.
type listings struct {
	filters func() *raftfsm.Filters

	mu      sync.Mutex
	lists   map[list]map[string]*item
	sweepAt int // number of lists
}

type item struct {
	user    string
	joining int // subscriptions that need it and have no answer yet
}

// claim returns why a user may not subscribe to a row. Otherwise done must be called once, when the
// subscription is answered.
func (ls *listings) claim(row wire.Topic, user string) (done func(), why *wire.Error) {
	if row.Kind < wire.TopicFilter {
		return func() {}, nil
	}
	shape, _, _ := strings.Cut(row.Name, wire.AfterShape)
	shapeDone, why := ls.claimItem(list{tenant: row.Tenant}, shape, user)
	if why != nil || row.Kind != wire.TopicShare {
		return shapeDone, why
	}
	filter, _, _ := strings.Cut(row.Name, wire.BeforeShare)
	shareDone, why := ls.claimItem(list{row.Tenant, filter}, row.Name, user)
	if why != nil {
		shapeDone()
		return nil, why
	}
	return func() { shapeDone(); shareDone() }, nil
}

func has(sorted []string, name string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}

func (ls *listings) claimItem(l list, name, user string) (done func(), why *wire.Error) {
	if has(l.in(ls.filters()), name) {
		return func() {}, nil
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if len(ls.lists) >= ls.sweepAt {
		ls.sweepLocked()
	}
	used, own := ls.countLocked(l, user)
	x := ls.lists[l][name]
	if x == nil {
		if !l.limit().Fits(used, own, 1) {
			return nil, wire.Errorf(wire.Overloaded, "there are %d %s, and this user has its part of them", used, l)
		}
		if ls.lists[l] == nil {
			ls.lists[l] = map[string]*item{}
		}
		x = &item{user: strings.Clone(user)}
		ls.lists[l][name] = x
	}
	x.joining++
	return func() {
		ls.mu.Lock()
		defer ls.mu.Unlock()
		if x.joining--; x.joining == 0 {
			ls.countLocked(l, "")
		}
	}, nil
}

// countLocked returns how many items a list has or is about to get, and how many of them a user has
// brought. It forgets those that are gone, and those of a list that is far from its limit.
func (ls *listings) countLocked(l list, user string) (used, own int) {
	agreed, items := l.in(ls.filters()), ls.lists[l]
	used = len(agreed)
	for name, x := range items {
		switch there := has(agreed, name); {
		case x.joining == 0 && (!there || len(agreed) < int(l.limit())/8):
			delete(items, name)
			continue
		case !there:
			used++
		}
		if x.user == user {
			own++
		}
	}
	if len(items) == 0 {
		delete(ls.lists, l)
	}
	return used, own
}

// sweepLocked forgets the lists that have ended since anybody looked at them.
func (ls *listings) sweepLocked() {
	if ls.lists == nil {
		ls.lists = map[list]map[string]*item{}
	}
	for l := range ls.lists {
		ls.countLocked(l, "")
	}
	ls.sweepAt = 2*len(ls.lists) + 64
}

// maxHints bounds what one node says about lists.
const maxHints = 5

// Hints warns of the limits of subscriptions that are nearly reached.
func (c *Clients) Hints() (hints []string) {
	ls := &c.listings
	ls.mu.Lock()
	lists := slices.Collect(maps.Keys(ls.lists))
	ls.mu.Unlock()
	for _, l := range lists {
		if used := len(l.in(ls.filters())); l.limit().Near(used) {
			hints = append(hints, l.limit().Warning(l.String(), used, "`imctl group filters` shows them"))
		}
	}
	slices.Sort(hints)
	hints = hints[:min(len(hints), maxHints)]
	if incarnation := c.Present.Load(); incarnation != nil {
		if used := incarnation.Routed.Topics.Stats().Memberships; quota.Limit(mostTopics).Near(used) {
			hints = append(hints, quota.Limit(mostTopics).Warning("subscriptions and memberships at node "+c.Name, used, "add nodes"))
		}
	}
	return hints
}
