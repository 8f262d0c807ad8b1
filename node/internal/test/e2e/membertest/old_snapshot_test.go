package membertest

import (
	"errors"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
)

// restartBehind restarts a node from a snapshot that precedes a change. It returns before the node has heard of a leader.
func restartBehind(c *testcluster.Cluster, n *node.Node, change func()) *node.Node {
	_, err := c.API(n).TakeSnapshot(c.Ctx)
	c.Must(err)
	change()
	c.Stop(n)
	for _, other := range c.Running() {
		c.Net.Set(c.Host(other.Name()), c.Host(n.Name()), simnet.Path{Delay: 50 * time.Millisecond})
	}
	cfg := c.Again(n.Name(), n.Addrs())
	cfg.Dev = false // the node then takes its cluster's mode
	n, err = c.Open(cfg)
	c.Must(err)
	return n
}

func TestStartingNodeRefusesARevokedKey(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three(func(cfg *node.Config) { cfg.Dev = false })
		key, err := c.API(n3).CreateAPIKey(c.Ctx, admin.APIKeyRequest{Scopes: []string{"read"}})
		c.Must(err)
		n3 = restartBehind(c, n3, func() {
			_, err := c.API(n1).RevokeAPIKey(c.Ctx, key.ID)
			c.Must(err)
		})
		if _, known := n3.Parts().CheckKey(key.Key); !known {
			t.Fatal("the snapshot lacks the key")
		}
		api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{n3.Addrs().Admin}, Token: key.Key, DialContext: c.DialContext})
		c.Must(err)
		defer api.Close()
		_, err = api.Version(c.Ctx)
		if refusal, is := errors.AsType[*admin.Error](err); !is || refusal.Status != admin.StatusUnauthorized {
			t.Errorf("a call with the revoked key has the error %v", err)
		}
	})
}

func TestStartingNodeHeedsABlock(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three()
		bob, cat := c.Dial("bob", n1), c.Dial("cat", n1)
		cat.Stores(client.ToUser("bob"), "first")
		bob.Hears("first")
		n3 = restartBehind(c, n3, func() { c.Must(c.API(n1).Block(c.Ctx, wire.ClientID{ID: "bob"}, "ann")) })
		result, err := c.API(n3).Send(c.Ctx, admin.SendRequest{From: "ann", To: "bob", Keep: true, Payload: new("blocked")})
		if c.Must(err); result.Code != wire.Stored {
			t.Fatalf("the result is %+v", result)
		}
		cat.Stores(client.ToUser("bob"), "last")
		bob.Hears("last")
	})
}
