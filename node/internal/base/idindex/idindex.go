// Package idindex finds the clients of a tenant whose ids have a prefix, without a look at the others.
package idindex

import (
	"cmp"
	"strings"
	"sync"

	"github.com/RaduBerinde/btreemap"

	"imroute/mesh/wire"
)

// sortedAtOnce is how many values one reader sorts into the tree. It bounds the time for which that holds up others.
const sortedAtOnce = 1 << 12

// Index has a value for each pair of an id and an epoch, because two sessions of one id overlap during a takeover.
//
// Sorting a value in would cost each login some microseconds, although many nodes never search. So a new value goes
// into a map, and readers move it to the tree. Each value is in exactly one of the two.
//
// The zero value is ready for concurrent use. A caller may hold any lock, because the methods take no other one.
type Index[V any] struct {
	mu       sync.Mutex
	unsorted map[key]V
	tree     *btreemap.BTreeMap[key, V] // nil until the first search
	counts   prefixCounts
}

type key struct {
	wire.ClientID
	epoch wire.Epoch
}

func compare(a, b key) int {
	if a.Tenant != b.Tenant {
		return strings.Compare(a.Tenant, b.Tenant)
	}
	return cmp.Or(strings.Compare(a.ID, b.ID), cmp.Compare(a.epoch, b.epoch))
}

// Add adds a value for a pair that has none.
func (x *Index[V]) Add(id wire.ClientID, epoch wire.Epoch, v V) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.unsorted == nil {
		x.unsorted = map[key]V{}
	}
	x.unsorted[key{id, epoch}] = v
	x.counts.add(id, 1)
}

// Delete removes a value, if there is one.
func (x *Index[V]) Delete(id wire.ClientID, epoch wire.Epoch) {
	x.mu.Lock()
	defer x.mu.Unlock()
	k, before := key{id, epoch}, len(x.unsorted)
	delete(x.unsorted, k)
	found := len(x.unsorted) < before
	if !found && x.tree != nil {
		_, _, found = x.tree.Delete(k)
	}
	if found {
		x.counts.add(id, -1)
	}
}

// WithPrefix returns the values in no order. The empty prefix selects the whole tenant.
func (x *Index[V]) WithPrefix(tenant, prefix string) (values []V) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.sortSomeLocked()
	add := func(k key, v V) (matches bool) {
		if matches = k.Tenant == tenant && strings.HasPrefix(k.ID, prefix); matches {
			values = append(values, v)
		}
		return matches
	}
	x.tree.AscendFunc(btreemap.GE(key{Tenant: tenant, ID: prefix}), btreemap.Max[key](), add)
	for k, v := range x.unsorted {
		add(k, v)
	}
	return values
}

func (x *Index[V]) sortSomeLocked() {
	const degree = 16
	if x.tree == nil {
		x.tree = btreemap.New[key, V](degree, compare)
	}
	moved := 0
	for k, v := range x.unsorted {
		if moved++; moved > sortedAtOnce {
			return
		}
		x.tree.ReplaceOrInsert(k, v)
		delete(x.unsorted, k)
	}
	x.unsorted = nil // an empty map keeps its size, and so does the cost of a loop over it
}
