package membertest

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/base/system"
	"imroute/node/internal/test/kit/testcluster"
)

// startsClosed restarts a node that has logged once that it is ready. It must name a cause instead, until remedy has run.
func startsClosed(c *testcluster.Cluster, former *node.Node, change func(*node.Config), cause string, remedy func(*node.Node)) {
	var ready, explained atomic.Int32
	cfg := c.Again(former.Name(), former.Bound())
	c.Stop(former)
	c.OnLog = func(line string) {
		switch {
		case strings.Contains(line, "msg=ready "):
			ready.Add(1)
		case strings.Contains(line, "not ready: ") && strings.Contains(line, cause):
			explained.Add(1)
		}
	}
	change(&cfg)
	n, err := c.Open(cfg)
	c.Must(err)
	select {
	case <-n.Ready():
	case <-c.Ctx.Done():
		c.T.Fatal("the node has got no lease")
	}
	time.Sleep(5 * time.Second)
	if why := n.WhyNotReady(); ready.Load() != 0 || explained.Load() != 1 || !strings.Contains(why, cause) {
		c.T.Fatalf("%d lines say ready, and %d name the cause. imctl would print %q", ready.Load(), explained.Load(), why)
	}
	remedy(n)
	c.Until("the node is ready", func() error {
		if why := n.WhyNotReady(); ready.Load() != 1 || why != "" {
			return fmt.Errorf("%d lines say ready, and imctl would print %q", ready.Load(), why)
		}
		return nil
	})
}

func TestDrainedNodeDoesNotSayThatItIsReady(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Virtual(t, func(_ *testing.T, c *testcluster.Cluster) {
		drain := func(n *node.Node, cancel bool) {
			_, err := n.Parts().DrainNode(c.Ctx, "n1", admin.DrainRequest{Cancel: cancel})
			c.Must(err)
		}
		n := c.Found("n1")
		drain(n, false)
		startsClosed(c, n, func(*node.Config) {}, "imctl node drain n1 --cancel", func(n *node.Node) { drain(n, true) })
	})
}

func TestNodeWithAFullDiskDoesNotSayThatItIsReady(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Virtual(t, func(_ *testing.T, c *testcluster.Cluster) {
		var free atomic.Uint64
		free.Store(32 << 20)
		fill := func(cfg *node.Config) {
			cfg.MinFreeDisk, cfg.Host = 64<<20, &system.Host{FreeDisk: func() (uint64, error) { return free.Load(), nil }}
		}
		startsClosed(c, c.Found("n1"), fill, "disk nearly full", func(*node.Node) { free.Store(1 << 40) })
	})
}
