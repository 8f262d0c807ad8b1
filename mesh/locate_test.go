package mesh

import (
	"testing"

	"imroute/mesh/wire"
)

// TestLocate: a member is found at any of its addresses, whether the others are dead or another node's by now.
func TestLocate(t *testing.T) {
	c := newCluster(t)
	right, taken, dead := c.start(2).Addr().String(), c.start(3).Addr().String(), deadPort(t)
	for i, addrs := range [][]string{{dead, taken, right}, {taken, right, dead}, {right, dead, taken}} {
		c.dir.set(2, addrs[0])
		m := c.start(wire.NodeID(4+i), configure(func(cfg *Config) {
			stubOf(cfg).alternatives = addrs[1:]
		}))
		if got, err := m.locate(testContext(t), 2, addrs[0]); got != right {
			t.Errorf("among %v: %q, %v", addrs, got, err)
		}
		callUntilAnswered(t, m, 2)
	}
}
