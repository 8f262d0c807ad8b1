package access

import "cmp"

// MayAddItself reports whether the writer stores a client's own persistent join. The client's node
// has checked the join, but that node may have been cut off when the group became private.
func (r TableRules) MayAddItself(tenant, group string) bool { return !r.ForMembersOnly(tenant, group) }

// Quota limits the bytes that a tenant stores. 0 means that none is set.
type Quota struct {
	Own     int64
	Default int64 // of each tenant without its own
}

// MayStore reports whether a tenant that has used some bytes may store more. Every copy of the store
// asks this while it applies its log, so another answer needs a new format of the store.
func (q Quota) MayStore(used, more int64) bool {
	most := cmp.Or(q.Own, q.Default)
	return most == 0 || used+more <= most
}

// storeReserve times Capacity.MinFree is left to the routing table: no message is stored with less.
const storeReserve = 4

// Capacity limits a node's copy of the store. While one copy is full, the writer refuses whatever
// would make the store grow.
type Capacity struct {
	Max     uint64 // bytes of the copy; 0: no limit
	MinFree uint64 // bytes on the disk below which the node takes no more clients
}

// MayGrow reports whether a copy of size bytes may store more, on a disk with so many free bytes.
func (c Capacity) MayGrow(size, free uint64) bool {
	return (c.Max == 0 || size < c.Max) && free >= c.Reserve()
}

// Reserve returns the free bytes on the disk below which no copy may grow.
func (c Capacity) Reserve() uint64 { return storeReserve * c.MinFree }
