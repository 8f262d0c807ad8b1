package idindex

import (
	"slices"

	"github.com/RaduBerinde/btreemap"

	"imroute/mesh/wire"
)

// prefixCounts counts each id under the longest of some prefixes that it has. The zero value counts nothing.
type prefixCounts struct {
	prefixes []wire.ClientID
	counts   []int
	places   map[wire.ClientID]int // in both slices
	lengths  []int                 // that the prefixes have, ascending
}

func newPrefixCounts(prefixes []wire.ClientID) prefixCounts {
	c := prefixCounts{prefixes: slices.Clone(prefixes), counts: make([]int, len(prefixes)), places: map[wire.ClientID]int{}}
	for i, prefix := range prefixes {
		c.places[prefix], c.lengths = i, append(c.lengths, len(prefix.ID))
	}
	slices.Sort(c.lengths)
	c.lengths = slices.Compact(c.lengths)
	return c
}

func (c *prefixCounts) add(id wire.ClientID, n int) {
	for _, length := range slices.Backward(c.lengths) {
		if length > len(id.ID) {
			continue
		}
		if i, found := c.places[wire.ClientID{Tenant: id.Tenant, ID: id.ID[:length]}]; found {
			c.counts[i] += n
			return
		}
	}
}

// Counts returns for each prefix how many values have it, and no longer one of them. The index keeps these counts up to date,
// so only a call with other prefixes than the last one looks at the values.
func (x *Index[V]) Counts(prefixes []wire.ClientID) []int {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !slices.Equal(prefixes, x.counts.prefixes) {
		x.counts = newPrefixCounts(prefixes)
		for k := range x.unsorted {
			x.counts.add(k.ClientID, 1)
		}
		if x.tree != nil {
			for k := range x.tree.Ascend(btreemap.Min[key](), btreemap.Max[key]()) {
				x.counts.add(k.ClientID, 1)
			}
		}
	}
	return slices.Clone(x.counts.counts)
}
