package raftfsm

import (
	"iter"
	"strings"

	"github.com/RaduBerinde/btreemap"

	"imroute/mesh/wire"
)

// Rows lie in the order of their hashes, so a listing by name would have to read them all. A stripe therefore gets
// an index of its names when a listing asks for one.
//
// The goroutine that applies never updates an index. It only appends each change to a list, which the next listing
// merges into the index. Once that list is half as long as the index, a new index is as cheap, and both are dropped.
// So a table that nobody lists has no index, and a login then costs nothing more. The indexes are in no snapshot.

// indexedAtOnce is the number of rows after which one listing builds no further index. It reads the other stripes
// whole, so a single listing of a large table takes little more time and memory than it would without indexes.
const indexedAtOnce = 1 << 16

// nameSet has a rowName for each row of a stripe, including void rows.
type nameSet = btreemap.BTreeMap[string, struct{}]

// rowName encodes a row's key so that the ids of one tenant lie together, in their order.
func rowName(c wire.ClientID) string { return string([]byte{byte(len(c.Tenant))}) + c.Tenant + c.ID }

func parseRowName(name string) wire.ClientID {
	end := 1 + int(name[0])
	return wire.ClientID{Tenant: name[1:end], ID: name[end:]}
}

// afterAllIDs is greater than each id, because UTF-8 has no such byte.
const afterAllIDs = "\xff"

// nameIndex is the index of one stripe.
type nameIndex struct {
	names *nameSet // guarded by FSM.indexMu; nil until it is built

	// Guarded by FSM.applyMu.
	changes     []nameChange
	mostChanges int
}

type nameChange struct {
	name    string
	present bool
}

// nameIndexes has nil for each stripe without an index. FSM.applyMu guards it.
type nameIndexes [stripes]*nameIndex

// note records that stripe n has got or lost a row. It does not keep c.
func (all *nameIndexes) note(n int, c wire.ClientID, present bool) {
	switch x := all[n]; {
	case x == nil:
	case len(x.changes) >= x.mostChanges:
		all[n] = nil
	default:
		x.changes = append(x.changes, nameChange{rowName(c), present})
	}
}

// indexUpdate brings an index to the state of a view.
type indexUpdate struct {
	index   *nameIndex // nil: the stripe has none
	changes []nameChange
}

// takeUpdates empties the lists of changes, and begins indexes for further stripes. rows returns the size of one.
func (all *nameIndexes) takeUpdates(rows func(n int) int) (updates [stripes]indexUpdate) {
	budget := indexedAtOnce
	for n := range all {
		if all[n] == nil && budget > 0 {
			all[n] = &nameIndex{}
			budget -= rows(n)
		}
		if x := all[n]; x != nil {
			updates[n] = indexUpdate{x, x.changes}
			x.changes, x.mostChanges = nil, rows(n)/2
		}
	}
	return updates
}

// apply returns a copy of the updated names, or nil. pages are those of the stripe in the view.
func (u indexUpdate) apply(pages iter.Seq[page]) *nameSet {
	const degree = 32
	x := u.index
	if x == nil {
		return nil
	}
	if x.names == nil {
		x.names = btreemap.New[string, struct{}](degree, strings.Compare)
		for p, off := range rowsOf(pages) {
			x.names.ReplaceOrInsert(rowName(p.client(off)), struct{}{})
		}
	}
	for _, c := range u.changes {
		if c.present {
			x.names.ReplaceOrInsert(c.name, struct{}{})
		} else {
			x.names.Delete(c.name)
		}
	}
	return x.names.Clone() // both share their nodes until the next change
}

// GrabRoutes is Grab for a caller of View.Routes. If the query names a tenant or a prefix, the view has indexes, so
// that its listing does not read the other routes.
func (f *FSM) GrabRoutes(q RouteQuery) *View {
	if q.Tenant == nil && q.Prefix == "" {
		return f.Grab()
	}
	f.indexMu.Lock()
	defer f.indexMu.Unlock()
	f.applyMu.Lock()
	v := f.table.Grab(f.applied.Load())
	updates := f.table.routeIndexes.takeUpdates(func(n int) int { return v.stripes[n].rows() })
	f.applyMu.Unlock()
	for n, u := range updates {
		v.routeNames[n] = u.apply(v.stripes[n].each)
	}
	return v
}

// GrabTopics is Grab for a caller of View.Topics. The view has indexes, so that a page does not read the other topics.
func (f *FSM) GrabTopics() *View {
	f.indexMu.Lock()
	defer f.indexMu.Unlock()
	f.applyMu.Lock()
	v := f.table.Grab(f.applied.Load())
	updates := f.table.topicIndexes.takeUpdates(func(n int) int { return v.topics[n].rows })
	f.applyMu.Unlock()
	for n, u := range updates {
		v.topicNames[n] = u.apply(v.topics[n].each)
	}
	return v
}

// idsBetween yields the ids of a tenant from one on, and before another one.
func idsBetween(names *nameSet, tenant, from, before string) iter.Seq[wire.ClientID] {
	return func(yield func(wire.ClientID) bool) {
		low, high := rowName(wire.ClientID{Tenant: tenant, ID: from}), rowName(wire.ClientID{Tenant: tenant, ID: before})
		names.AscendFunc(btreemap.GE(low), btreemap.LT(high), func(name string, _ struct{}) bool { return yield(parseRowName(name)) })
	}
}

// tenantsOf yields each tenant that has a row.
func tenantsOf(names *nameSet) iter.Seq[string] {
	return func(yield func(string) bool) {
		for name, _, found := names.Min(); found; {
			tenant := parseRowName(name).Tenant
			if !yield(tenant) {
				return
			}
			name, _, found = names.SeekGT(max(name, rowName(wire.ClientID{Tenant: tenant, ID: afterAllIDs})))
		}
	}
}
