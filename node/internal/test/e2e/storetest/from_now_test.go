package storetest

import (
	"testing"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// TestFromNowAfterRestart: a client logs in as soon as a restarted cluster takes it, perhaps before the store has a
// writer. It gets no message from before the restart.
func TestFromNowAfterRestart(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Start(3)
		for range 2 {
			alice := c.Dial("alice", nodes...)
			alice.Stores(client.ToClient("bob"), "old")
			alice.HangUp()
			c.AwaitHealthy(nodes[0])
			var again []node.Config
			for _, n := range nodes {
				again = append(again, c.Again(n.Name(), n.Addrs()))
			}
			c.StopAll()
			nodes = c.StartAll(again...)

			cfg, bob := testcluster.DialConfig("bob", nodes...)
			cfg.Sync = &client.Sync{FromNow: true}
			c.Must(c.TryDial(cfg, bob))
			alice = c.Dial("alice", nodes...)
			alice.Stores(client.ToClient("bob"), "new")
			if m := bob.Receives(); string(m.Payload) != "new" {
				t.Fatalf("bob got %q, number %d", m.Payload, m.Seq)
			}
			alice.HangUp()
			bob.HangUp()
		}
	})
}
