package node

import (
	"fmt"

	"imroute/node/internal/base/fair"
)

// diskWarning times Config.MinFreeDisk is twice the free space below which nothing is stored.
const diskWarning = 8

// roomHints warns of this node's limits that are nearly reached.
func (n *Node) roomHints() (hints []string) {
	store := n.keep.Status()
	for _, x := range []struct {
		limit        fair.Limit
		used         int
		what, remedy string
	}{
		{fair.Limit(n.gateway.Capacity()), n.gateway.Count(), "sessions", "add nodes, or raise --max-sessions"},
		{
			fair.Limit(n.cfg.StoreMax), int(store.Bytes), "bytes of the store",
			"raise --store-max, or delete messages; `imctl store quota` shows each tenant's part",
		},
	} {
		if x.limit.Near(x.used) {
			hints = append(hints, x.limit.Warning(x.what+" at node "+n.name, x.used, x.remedy))
		}
	}
	if free, err := n.dir.Free(); err == nil && store.Copy && !store.Full && !n.keep.InDatabase() && free < diskWarning*n.cfg.MinFreeDisk {
		hints = append(hints, fmt.Sprintf("the disk of node %s has %d MiB left, and below %d MiB no message is stored; "+
			"free disk space, or delete messages", n.name, free>>20, diskWarning/2*n.cfg.MinFreeDisk>>20))
	}
	return hints
}
