package access

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"imroute/mesh/wire"
)

// nameRange has the names between two others.
type nameRange struct{ after, before string }

// afterAllNames is above every name, because UTF-8 has no such byte.
const afterAllNames = "\xff"

// maxVacantRanges bounds the ranges that a node remembers. Beyond it, the node forgets them all.
const maxVacantRanges = 10_000

// vacantNames has ranges in which no group is a room. The zero value is ready, and is safe for concurrent use.
type vacantNames struct {
	mu      sync.RWMutex
	ranges  map[string][]nameRange // by tenant; sorted, and without overlaps
	count   int
	changes uint64 // that an earlier answer of the store may lack
}

// find returns the index of the range that has a name, or the place of such a range.
func find(ranges []nameRange, name string) (int, bool) {
	return slices.BinarySearchFunc(ranges, name, func(r nameRange, name string) int {
		switch {
		case r.before <= name:
			return -1
		case r.after >= name:
			return 1
		}
		return 0
	})
}

func (v *vacantNames) has(group wire.Topic) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	_, found := find(v.ranges[group.Tenant], group.Name)
	return found
}

func (v *vacantNames) version() uint64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.changes
}

// add records a range in place of those that overlap it, unless a group may have become a room since version.
func (v *vacantNames) add(tenant string, r nameRange, version uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.changes != version {
		return
	}
	ranges := slices.DeleteFunc(v.ranges[tenant], func(old nameRange) bool { return old.after < r.before && r.after < old.before })
	ranges = append(ranges, nameRange{strings.Clone(r.after), r.before})
	slices.SortFunc(ranges, func(a, b nameRange) int { return cmp.Compare(a.after, b.after) })
	v.putLocked(tenant, ranges)
}

// occupy divides the range that has the name of a new room.
func (v *vacantNames) occupy(group wire.Topic) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.changes++
	ranges := v.ranges[group.Tenant]
	if i, found := find(ranges, group.Name); found {
		whole := ranges[i]
		v.putLocked(group.Tenant, slices.Replace(ranges, i, i+1, nameRange{whole.after, group.Name}, nameRange{group.Name, whole.before}))
	}
}

func (v *vacantNames) putLocked(tenant string, ranges []nameRange) {
	v.count += len(ranges) - len(v.ranges[tenant])
	switch {
	case v.count > maxVacantRanges:
		v.ranges, v.count = nil, 0
	case v.ranges == nil:
		v.ranges = map[string][]nameRange{tenant: ranges}
	default:
		v.ranges[tenant] = ranges
	}
}

func (v *vacantNames) forget() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.changes++
	v.ranges, v.count = nil, 0
}
