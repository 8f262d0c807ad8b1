package routing

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/filter"
	"imroute/raftfsm"
)

// filtersFor returns the table's filters if one of them may match an address, and otherwise nil.
func (r *Router) filtersFor(a address) *raftfsm.Filters {
	f := r.Table.Filters()
	if f == nil || a.kind != wire.ToTopic && (a.kind != wire.ToGroup || !filter.IsGroup(a.to)) {
		return nil
	}
	return f
}

var rowsPool = sync.Pool{New: func() any { return new(filter.Rows) }}

// eachRow calls do with every row of a filter that would match an address: at most one for each
// shape. The row's name is valid during the call.
func eachRow(f *raftfsm.Filters, a address, do func(row wire.Topic)) {
	shapes := f.Shapes(a.tenant)
	if len(shapes) == 0 {
		return
	}
	rows := rowsPool.Get().(*filter.Rows)
	defer rowsPool.Put(rows)
	for _, shape := range shapes {
		if name, ok := rows.Name(filter.Shape(shape), a.to); ok {
			do(wire.Topic{Tenant: a.tenant, Kind: wire.TopicFilter, Name: name})
		}
	}
}

// matches adds the incarnations that have a filter for an address to nodes. It also returns the
// rows of the shares that match.
func (r *Router) matches(a address, nodes []raftfsm.Holder) (_ []raftfsm.Holder, shares []string) {
	f := r.filtersFor(a)
	if f == nil {
		return nodes, nil
	}
	eachRow(f, a, func(row wire.Topic) {
		nodes = r.Table.Holders(row, nodes)
		shares = append(shares, f.Shares(a.tenant, row.Name)...)
	})
	return distinct(nodes), shares
}

// distinct removes repeated incarnations, in place.
func distinct(nodes []raftfsm.Holder) []raftfsm.Holder {
	slices.SortFunc(nodes, func(a, b raftfsm.Holder) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	return slices.Compact(nodes)
}

// audience has the sessions here that a message to a group or a topic is for.
type audience struct {
	members  []*Member   // of the group
	filtered [][]*Member // of each filter that matches; a session may be in several lists
}

func (r *Router) audienceOf(l *Incarnation, a address) (all audience) {
	if a.kind == wire.ToGroup {
		all.members = l.Topics.Members(a.group())
	}
	eachRow(r.filtersFor(a), a, func(row wire.Topic) {
		if members := l.Topics.Members(row); len(members) > 0 {
			all.filtered = append(all.filtered, members)
		}
	})
	return all
}

// size is an upper bound for the number of sessions.
func (a audience) size() int {
	n := len(a.members)
	for _, list := range a.filtered {
		n += len(list)
	}
	return n
}

// only returns the session of an audience whose size is 1.
func (a audience) only() Session {
	if len(a.members) > 0 {
		return a.members[0].Session
	}
	return a.filtered[0][0].Session
}

// each yields every session once. It needs memory only for those outside the longest list.
func (a audience) each(yield func(Session) bool) {
	longest, others := a.members, a.filtered
	if len(longest) == 0 && len(others) == 1 {
		longest, others = others[0], nil
	}
	seen := map[*Member]struct{}{}
	for _, list := range others {
		if len(list) > len(longest) {
			list, longest = longest, list
		}
		for _, m := range list {
			if _, twice := seen[m]; twice {
				continue
			}
			seen[m] = struct{}{}
			if !yield(m.Session) {
				return
			}
		}
	}
	for _, m := range longest {
		if _, twice := seen[m]; !twice && !yield(m.Session) {
			return
		}
	}
}

// guests returns the sessions that only a filter brings in.
func (a audience) guests() (guests []*Member) {
	seen := map[*Member]bool{}
	for _, m := range a.members {
		seen[m] = true
	}
	for _, m := range slices.Concat(a.filtered...) {
		if !seen[m] {
			seen[m] = true
			guests = append(guests, m)
		}
	}
	return guests
}

// private reports whether an address is a private group.
func (r *Router) private(a address) bool {
	return a.kind == wire.ToGroup && r.Rules.ForMembersOnly(a.tenant, a.to)
}

// guarded reports whether an audience has sessions whose access must be checked. The members of a
// group were checked when they joined.
func (r *Router) guarded(a address, all audience) bool { return len(all.filtered) > 0 && r.private(a) }

// Limits of the checks for the messages of one turn.
const (
	admitTimeout = 5 * time.Second
	admitAtOnce  = 64
)

// admit calls give for each guest that may read a private group, on several goroutines. It returns
// false if the store left that open for some. Outsiders are asked about each time, so that a new
// member has access at once.
func (r *Router) admit(group string, guests []*Member, give func(Session)) (decided bool) {
	ctx, cancel := context.WithTimeout(r.ctx, admitTimeout)
	defer cancel()
	var open atomic.Bool
	var checks errgroup.Group
	checks.SetLimit(admitAtOnce)
	for _, m := range guests {
		checks.Go(func() error {
			why := m.ifAdmitted(ctx, group, func() { give(m.Session) })
			if why != nil && why.Code != wire.Forbidden {
				open.Store(true)
			}
			return nil
		})
	}
	_ = checks.Wait() // no check returns an error
	return !open.Load()
}

// ifAdmitted calls do if the session may read a private group, and otherwise returns why not. It may wait for the store.
func (m *Member) ifAdmitted(ctx context.Context, group string, do func()) *wire.Error {
	return m.incarnation.Guard.Enter(ctx, access.MembershipOf(m.Client(), group), true, func(bool) { do() })
}
