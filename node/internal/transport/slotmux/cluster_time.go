package slotmux

import (
	"time"

	"imroute/mesh/wire"
)

// clusterClock follows the cluster's time of day, which each pong names.
type clusterClock struct {
	told time.Time // zero: the node has named none
	at   time.Time // when it did
}

func (c *clusterClock) heard(pong *wire.Frame) {
	if pong.Time != 0 {
		c.told, c.at = time.UnixMilli(int64(pong.Time)), time.Now()
	}
}

// ClusterTime returns the time of day by which the cluster stamps stored messages. Before the first pong, it returns
// the time of this machine.
func (c *Conn) ClusterTime() time.Time {
	m := c.carrier.mux
	m.mu.Lock()
	defer m.mu.Unlock()
	if wall := c.carrier.wall; !wall.told.IsZero() {
		return wall.told.Add(time.Since(wall.at))
	}
	return time.Now()
}
