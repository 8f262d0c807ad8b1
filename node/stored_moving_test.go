package node

import (
	"fmt"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// TestMovingUnderStoredMessages: a device logs in at one node after the other while messages to its
// user and its group are on their way. No other session makes these nodes ask for them.
func TestMovingUnderStoredMessages(t *testing.T) {
	long(t)
	c := newCluster(t)
	n1, n2, n3 := c.three()
	if err := n1.ops.SetMember(c.ctx, wire.Topic{Name: "team"}, "bob", true); err != nil {
		t.Fatal(err)
	}
	const moves, each = 15, 10
	alice := c.dial("alice", n1)
	var sending sync.WaitGroup
	defer sending.Wait()
	var since uint64
	for move := range moves {
		sending.Wait()
		sending.Go(func() {
			for i := move * each; i < (move+1)*each; i++ {
				alice.kept([]client.Address{client.ToClient("bob"), client.ToGroup("team")}[i%2], fmt.Sprint(i))
			}
		})
		bob := c.reads("bob/phone", since, []*Node{n1, n2, n3}[move%3])
		for i := move * each; i < (move+1)*each; i++ {
			since = bob.gets(fmt.Sprint("alice:", i)).At
		}
		bob.hangUp()
	}
}

// TestAddedWhileGroupTalks: each new member is connected to a node without other members, and gets
// the message that follows the join in the same moment.
func TestAddedWhileGroupTalks(t *testing.T) {
	long(t)
	c := newCluster(t)
	n1, n2, n3 := c.three()
	alice := c.dial("alice", n1)
	for i, n := range []*Node{n1, n2, n3} {
		user := fmt.Sprint("bob", i)
		bob := c.reads(user, 0, n)
		for k := range 5 {
			group := fmt.Sprint("team", i, k)
			alice.kept(client.ToGroup(group), "before")
			if err := n1.ops.SetMember(c.ctx, wire.Topic{Name: group}, user, true); err != nil {
				t.Fatal(err)
			}
			alice.kept(client.ToGroup(group), "welcome")
			alice.kept(client.ToClient(user), "direct")
			bob.gets("alice:welcome", "alice:direct")
		}
	}
}
