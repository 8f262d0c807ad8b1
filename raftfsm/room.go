package raftfsm

import (
	"strings"

	"imroute/mesh/wire"
)

// From SizeFeatureLevel on, the limits that tenants share follow the rule of node/internal/base/quota. It is
// repeated here because a log must always give the same table, whatever becomes of that package.

// claim is what a tenant would have of a limit after a change.
type claim struct {
	limit     int
	used, own int // by all tenants, and by this one, before the change
	more      int
	operator  bool
}

// fits reports whether a change may take its room. Behind the limit lies a reserve of half its size
// for tenants that hold little. Operators may go an eighth further than any tenant can, in any order,
// so every backup can be restored.
func (t *Table) fits(c claim) bool {
	free, spare := c.limit+c.limit/2-c.used, c.limit/8
	switch {
	case c.more <= 0, c.used+c.more <= c.limit:
		return true
	case t.FeatureLevel < SizeFeatureLevel:
		return false
	case c.operator:
		return c.more <= free+spare && c.own+c.more <= c.limit+spare
	}
	return c.more <= free && 4*c.own < free && c.own+c.more <= c.limit
}

func (c *Command) byOperator() bool { return c.Scopes.Has(wire.ScopeAdmin) }

// tally counts something by tenant. It belongs to the goroutine that applies, and is in no snapshot.
type tally map[string]int

func (m *tally) add(tenant string, n int) {
	switch sum := (*m)[tenant] + n; {
	case sum == 0:
		delete(*m, tenant)
	case *m == nil:
		*m = tally{strings.Clone(tenant): sum}
	default:
		(*m)[strings.Clone(tenant)] = sum // an assignment replaces the key too, and tenant may share memory with a buffer
	}
}

// heldTopics counts the topics of live incarnations by tenant.
type heldTopics struct {
	all     tally
	byOwner map[uint32]tally
}

func (h *heldTopics) add(ord uint32, tenant string, n int) {
	if h.byOwner == nil {
		h.byOwner = map[uint32]tally{}
	}
	own := h.byOwner[ord]
	own.add(tenant, n)
	h.byOwner[ord] = own
	h.all.add(tenant, n)
}

func (h *heldTopics) end(ord uint32) {
	for tenant, n := range h.byOwner[ord] {
		h.all.add(tenant, -n)
	}
	delete(h.byOwner, ord)
}

// hasRoomForTopic reports whether one more incarnation may hold a topic of a tenant. Only live holders
// count, because other members may have removed the void ones already. Nodes stop sessions with very
// many topics at MaxHoldings, so the table leaves a quarter more to all other sessions.
func (t *Table) hasRoomForTopic(tenant string) bool {
	limit := t.maxHoldings
	if t.FeatureLevel >= SizeFeatureLevel {
		limit += limit / 4
	}
	return t.fits(claim{limit: limit, used: t.topics.holdings - t.owners.voidTopics, own: t.held.all[tenant], more: 1})
}

// hasRoomForListings reports whether the lists of Filters have room for what a topic needs. The table
// does not know who subscribes, so nodes divide these limits among users, and it only bounds them.
func (t *Table) hasRoomForListings(needs []listing) bool {
	for _, x := range needs {
		most := MaxShares
		if x.filter == "" {
			most = MaxShapes
		}
		if t.FeatureLevel >= SizeFeatureLevel {
			most *= 2
		}
		if t.filters.owners[x] == 0 && len(t.filters.lists.list(x.tenant, x.filter)) >= most {
			return false
		}
	}
	return true
}
