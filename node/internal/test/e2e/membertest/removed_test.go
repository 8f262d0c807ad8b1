package membertest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// A live leader that another node removed stops reporting its old table. It notices the removal,
// says so, and ends.
// Elections are slow here, so a leader that only noticed its missing followers would need 24
// seconds.
func TestRemovedLeaderNotices(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(func(cfg *node.Config) {
			cfg.Timings.Election, cfg.Timings.Heartbeat, cfg.Timings.Lease = 2*time.Second, 2*time.Second, 12*time.Second
			cfg.Timings.Quiet = cfg.Timings.Lease
		})
		l := c.Leader(n1, n2, n3)
		other := n1
		if l == n1 {
			other = n2
		}
		if err := other.Parts().RemoveNode(c.Ctx, l.Name(), true); err != nil {
			t.Fatal(err)
		}
		removed := clock.Now()
		var said error
		c.Until("it knows", func() error {
			_, said = l.Parts().Nodes(c.Ctx)
			return testcluster.IsError(said, "was removed")
		})
		if took := clock.Now() - removed; took > 12*time.Second {
			t.Errorf("the removed leader reported its old table for %v", took)
		} else {
			t.Logf("the removed leader noticed %v after the others", took)
		}
		var e *admin.Error
		if !errors.As(said, &e) || e.Code != wire.NotMember || e.Hint == "" {
			t.Errorf("it says %#v", said)
		}
		if r := l.Parts().Ready(); r.Ready {
			t.Error("ready, although the node was removed")
		}
		if _, err := l.Parts().ClusterStatus(c.Ctx); !errors.As(err, &e) || e.Code != wire.NotMember {
			t.Errorf("status: %v", err)
		}
		if err := l.Wait(); !errors.Is(err, ownership.ErrRemoved) {
			t.Errorf("the node ended with %v", err)
		}
	})
}

// The question whether a node was removed adds no log entry.
func TestAskingWhetherRemovedProposesNothing(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		n2 := c.Join("n2", n1)
		// A new member causes some entries of its own, which may fall into the first tries.
		c.Until("questions without an entry", func() error {
			before := c.Leader(n1, n2).Parts().Store.CommitIndex()
			for range 3 {
				if n2.Parts().Member.IsRemoved(c.Ctx) {
					t.Fatal("a member was told that it was removed")
				}
			}
			if after := c.Leader(n1, n2).Parts().Store.CommitIndex(); after != before {
				return fmt.Errorf("the questions made %d entries", after-before)
			}
			return nil
		})
	})
}
