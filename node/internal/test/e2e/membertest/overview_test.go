package membertest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
)

// TestOverview: any node describes all of them, and asks the others once a second at most, however
// many operators look.
func TestOverview(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		n2 := c.Join("n2", n1)
		c.Dial("bob", n1)

		var mu sync.Mutex
		var all []admin.Overview
		var wg sync.WaitGroup
		for range 10 {
			wg.Go(func() {
				for range 5 {
					o, err := n2.Parts().Overview(c.Ctx)
					if err != nil {
						t.Error(err)
						return
					}
					mu.Lock()
					all = append(all, o)
					mu.Unlock()
				}
			})
		}
		wg.Wait()
		slices.SortFunc(all, func(a, b admin.Overview) int { return a.At.Compare(b.At) })
		for i, o := range all[1:] {
			if between := o.At.Sub(all[i].At); between != 0 && between < time.Second {
				t.Errorf("the nodes were asked again after %v", between)
			}
		}
		last := all[len(all)-1]
		if len(last.Nodes) != 2 || last.Cluster.Node != "n2" {
			t.Fatalf("overview: %+v", last)
		}
		for i, n := range last.Nodes {
			want := []string{"n2", "n1"}[i]
			if !n.Reachable || len(n.Detail.Links) != 1 || n.Detail.Links[0].To != want || n.Detail.Links[0].RTTUS == 0 {
				t.Errorf("%s: %+v", n.Name, n.Detail)
			}
		}
		if last.Nodes[0].Clients != 1 {
			t.Errorf("n1 has %d clients", last.Nodes[0].Clients)
		}
		if r := c.Route(n2, "bob"); r.Addr == "" {
			t.Errorf("bob's address is not known: %+v", r)
		}
	})
}

// TestOverviewHasAllProblems: each node knows what is wrong with the others.
func TestOverviewHasAllProblems(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		cfg := c.Joining("n2", n1)
		cfg.MinFreeDisk = 1 << 62
		if _, err := c.Open(cfg); err != nil {
			t.Fatal(err)
		}
		c.Until("the full disk of n2", func() error {
			o, err := n1.Parts().Overview(c.Ctx)
			if err == nil && (o.Cluster.Health != admin.HealthDegraded ||
				!strings.Contains(strings.Join(o.Cluster.Problems, "\n"), "node n2 is not ready: disk nearly full")) {
				err = fmt.Errorf("%s: %q", o.Cluster.Health, o.Cluster.Problems)
			}
			return err
		})
	})
}
