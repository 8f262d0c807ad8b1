package livetest

import (
	"context"
	"errors"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/test/kit/testcluster"
)

// A watcher of a group sees its members on all nodes, while they come, go and move, and while nodes
// end.
func TestWatchGroup(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice, eve := c.Dial("alice", n1), c.Dial("eve", n3, n1)
		v, w := alice.WatchesGroup("lobby"), eve.WatchesGroup("lobby")
		v.Sees()
		w.Sees()

		t.Log("members of all nodes, with one and with two devices")
		bob, phone, web := c.Dial("bob", n1), c.Dial("carol/phone", n2), c.Dial("carol/web", n3)
		for _, u := range []*testcluster.User{bob, phone, web} {
			u.Joins("lobby")
		}
		v.Sees("bob", "carol")
		w.Sees("bob", "carol")
		if err := alice.WatchGroup(t.Context(), "lobby", nil); err == nil {
			t.Error("two watches of one group")
		}
		late := c.Dial("late", n1).WatchesGroup("lobby")
		late.Sees("bob", "carol")
		phone.Leaves("lobby")
		dan := c.Dial("dan", n2, n3)
		dan.Joins("lobby")
		v.Sees("bob", "carol", "dan")
		v.NeverLeft("carol")
		web.HangUp()
		v.Sees("bob", "dan")

		t.Log("a takeover")
		cfg, again := testcluster.DialConfig("bob", n3)
		cfg.Groups = []string{"lobby"}
		if err := c.TryDial(cfg, again); err != nil {
			t.Fatal(err)
		}
		awaitClosed(bob, wire.Replaced)
		phone.Joins("lobby")
		v.Sees("bob", "carol", "dan")
		v.NeverLeft("bob")

		t.Log("a node ends: its members move, and a watcher too")
		c.Stop(n3)
		eve.Sees("the other node", testcluster.ConnectedElsewhere(n3))
		again.Sees("the other node", testcluster.ConnectedElsewhere(n3))
		again.Leaves("lobby")
		v.Sees("carol", "dan")
		w.Sees("carol", "dan")
		late.Stop()
		if err := <-late.Result; !errors.Is(err, context.Canceled) {
			t.Errorf("the watch ended with %v", err)
		}
	})
}
