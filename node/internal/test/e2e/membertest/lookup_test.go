package membertest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
)

func leaderAndFollowers(c *testcluster.Cluster) (*node.Node, []*node.Node) {
	nodes := c.Start(3)
	leader := c.Leader(nodes...)
	return leader, slices.DeleteFunc(slices.Clone(nodes), func(n *node.Node) bool { return n == leader })
}

// Among three voters, a follower needs one round trip for the leader's proof and the owner's answer together.
func TestLookUpTakesOneRoundTrip(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		const roundTrip, clients = 20 * time.Millisecond, 12
		_, followers := leaderAndFollowers(c)
		for i := range clients {
			c.Dial(fmt.Sprint("c", i), c.Nodes[i%3]).Joins(fmt.Sprint("g", i))
		}
		lookUp := func(i int) {
			r, err := c.TryRoute(followers[0], fmt.Sprint("c", i))
			if err != nil || r.OwnerCheck != admin.OwnerConfirmed || !slices.Equal(r.Subscriptions, []string{fmt.Sprint("g", i)}) {
				t.Errorf("client %d: %+v, %v", i, r, err)
			}
		}
		c.Net.SetAll(simnet.Path{Delay: roundTrip / 2})
		for i := range 3 {
			c.Until("a look-up takes one round trip", func() error { // it may wait for a read of the node's own
				began := time.Now()
				lookUp(i)
				if took := time.Since(began); took < roundTrip || took >= 2*roundTrip {
					return fmt.Errorf("client %d took %v", i, took)
				}
				return nil
			})
		}
		var callers sync.WaitGroup
		for i := range 10 * clients {
			callers.Go(func() { lookUp(i % clients) })
		}
		callers.Wait()
	})
}

// A leader that has just been cut off can answer a read only if the request itself completes a majority.
func TestSendersTermConfirmsARead(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		leader, followers := leaderAndFollowers(c)
		c.Route(leader, "nobody") // the leader is past its barrier
		term, voter := leader.Parts().Store.Term(), followers[0].ID()
		c.Net.Isolate(c.Host(leader.Name()))
		defer c.Net.Heal()
		var reads sync.WaitGroup
		for name, read := range map[string]struct {
			from wire.NodeID
			term uint64
			ok   bool
		}{
			"a voter in this term":  {voter, term, true},
			"in a later term":       {voter, term + 1, false},
			"in an earlier term":    {voter, term - 1, false},
			"that states no term":   {voter, 0, false},
			"the leader itself":     {leader.ID(), term, false},
			"a node without a vote": {voter + 1, term, false},
		} {
			reads.Go(func() {
				reply, err := leader.Parts().Lead.HandleRead(c.Ctx, read.from, &wire.ReadRequest{Term: read.term})
				if err != nil || (reply.Code == wire.OK) != read.ok {
					t.Errorf("%s: %+v, %v", name, reply, err)
				}
			})
		}
		reads.Wait()
	})
}
