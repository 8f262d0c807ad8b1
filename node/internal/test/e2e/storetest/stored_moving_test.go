package storetest

import (
	"fmt"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// TestMovingUnderStoredMessages: a device logs in at one node after the other while messages to its
// user and its group are on their way. No other session makes these nodes ask for them.
func TestMovingUnderStoredMessages(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		if err := n1.Parts().SetMember(c.Ctx, wire.Topic{Name: "team"}, "bob", true); err != nil {
			t.Fatal(err)
		}
		const moves, each = 15, 10
		alice := c.Dial("alice", n1)
		var sending sync.WaitGroup
		defer sending.Wait()
		var since uint64
		for move := range moves {
			sending.Wait()
			sending.Go(func() {
				for i := move * each; i < (move+1)*each; i++ {
					alice.Stores([]client.Address{client.ToClient("bob"), client.ToGroup("team")}[i%2], fmt.Sprint(i))
				}
			})
			bob := c.Reads("bob/phone", since, []*node.Node{n1, n2, n3}[move%3])
			for i := move * each; i < (move+1)*each; i++ {
				since = bob.Gets(fmt.Sprint("alice:", i)).At
			}
			bob.HangUp()
		}
	})
}

// TestAddedWhileGroupTalks: each new member is connected to a node without other members, and gets
// the message that follows the join in the same moment.
func TestAddedWhileGroupTalks(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice := c.Dial("alice", n1)
		for i, n := range []*node.Node{n1, n2, n3} {
			user := fmt.Sprint("bob", i)
			bob := c.Reads(user, 0, n)
			for k := range 5 {
				group := fmt.Sprint("team", i, k)
				alice.Stores(client.ToGroup(group), "before")
				if err := n1.Parts().SetMember(c.Ctx, wire.Topic{Name: group}, user, true); err != nil {
					t.Fatal(err)
				}
				alice.Stores(client.ToGroup(group), "welcome")
				alice.Stores(client.ToClient(user), "direct")
				bob.Gets("alice:welcome", "alice:direct")
			}
		}
	})
}
