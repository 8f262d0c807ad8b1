package membertest

import (
	"net/netip"
	"slices"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
)

func TestBindProblemsDegradeHealth(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		cfg := c.Config("n1")
		cfg.Bootstrap, cfg.BindProblems = true, map[int]string{1: "its port was taken"}
		st, err := c.StartNode(cfg).Parts().ClusterStatus(c.Ctx)
		if err != nil || st.Health != admin.HealthDegraded || !slices.Contains(st.Problems, "node n1: its port was taken") {
			t.Errorf("%s: %v, %v", st.Health, st.Problems, err)
		}
	})
}

// A new node on the same machine takes the default ports while the first one is stopped.
func TestPortOfAnotherMemberIsNoProblem(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		taken := int(netip.MustParseAddrPort(n1.Addrs().ClientTCP).Port())
		n2 := c.Join("n2", n1, func(cfg *node.Config) { cfg.BindProblems = map[int]string{taken: "its port was taken"} })
		if problems := n2.BindProblems(); len(problems) > 0 {
			t.Errorf("%v", problems)
		}
		awaitStatus(c, n2, "health", func(s admin.ClusterStatus) bool { return s.Health == admin.HealthOK })
	})
}
