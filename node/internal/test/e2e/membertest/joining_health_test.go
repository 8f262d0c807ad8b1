package membertest

import (
	"testing"
	"time"

	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
)

// TestHealthDuringJoin: the table has a new node before that node is up. Health does not call it down.
func TestHealthDuringJoin(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		c.Net.SetAll(simnet.Path{Delay: 100 * time.Millisecond})
		cfg, opened := c.Joining("n2", n1), make(chan error, 1)
		go func() {
			_, err := c.Open(cfg)
			opened <- err
		}()
		c.AwaitProblem(n1, "node n2 has joined, but is not up yet")
		c.Must(<-opened)
	})
}
