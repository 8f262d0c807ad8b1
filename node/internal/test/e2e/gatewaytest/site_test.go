package gatewaytest

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/guest"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
)

const (
	siteCluster = "gateways"
	siteSecret  = "a secret that the gateways of this test share"
)

// site is three nodes that admit guests.
type site struct {
	*testcluster.Cluster
	nodes []*node.Node
}

// withSite runs a test that asserts durations or cuts the network.
func withSite(t *testing.T, test func(*testing.T, *site)) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		test(t, &site{c, c.Start(3, admitGuests)})
	})
}

func admitGuests(cfg *node.Config) {
	cfg.Timings = node.Timings{}
	cfg.Discover = node.Discover{Mode: node.DiscoverOff, Cluster: siteCluster, Secret: siteSecret, Wait: time.Second}
}

func (s *site) guestAt(n *node.Node) *guest.Guest {
	s.T.Helper()
	cfg := guest.Config{Cluster: siteCluster, Secret: siteSecret, Join: []string{n.Addrs().Mesh}, ListenPacket: s.ListenPacket}
	g, err := guest.Start(s.Ctx, cfg, s.Log("guest"))
	s.Must(err)
	s.T.Cleanup(g.Close)
	return g
}

// placements calls test with a holder in the first node, in the second, and in a guest of the second.
func (s *site) placements(test func(id string, holder hold.IDs)) {
	test("in-first-node", s.nodes[0])
	test("in-second-node", s.nodes[1])
	test("in-guest", s.guestAt(s.nodes[1]))
}

func (s *site) hold(at hold.IDs, id string, h node.Handler) *node.Held {
	s.T.Helper()
	held, err := at.Hold(s.Ctx, id, h)
	s.Must(err)
	return held
}

// resultCode returns the code in the error of a call, or OK.
func resultCode(err error) wire.Code {
	if err == nil {
		return wire.OK
	}
	return wire.ErrorOf(err, wire.Internal).Code
}
