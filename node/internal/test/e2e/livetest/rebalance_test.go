package livetest

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
)

// TestRebalanceWithLingeringClients: a client that has moved, but is slow to close its former
// connection, makes no other client move.
func TestRebalanceWithLingeringClients(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		ids := []string{"a", "b", "c", "d"}
		asked := make(chan string, len(ids))
		for _, id := range ids {
			raw := c.RawLogin(n1, id, 1, 1)
			raw.Want(wire.TypeWelcome)
			read := make(chan struct{})
			go func() {
				defer close(read)
				for f := new(wire.Frame); raw.In.Next(f) == nil; {
					if f.Type == wire.TypeGoaway {
						asked <- id
						return
					}
				}
			}()
			t.Cleanup(func() {
				_ = raw.Conn.Close()
				<-read
			})
		}
		c.Until("all nodes take clients", func() error {
			if nodes := n1.Parts().Takers("tcp"); len(nodes) != 3 {
				return fmt.Errorf("%+v", nodes)
			}
			return nil
		})

		if _, err := n1.Parts().Rebalance(c.Ctx, 100); err != nil {
			t.Fatal(err)
		}
		for _, to := range []*node.Node{n2, n3} {
			select {
			case id := <-asked:
				c.RawLogin(to, id, 1, 2).Want(wire.TypeWelcome)
			case <-c.Ctx.Done():
				t.Fatal("too few clients were asked to move")
			}
		}
		var got admin.Rebalance
		c.Until("the rebalance has ended", func() (err error) {
			if got, err = n1.Parts().Rebalance(c.Ctx, 0); got.Moving {
				return fmt.Errorf("%+v", got)
			}
			return err
		})
		if want := (admin.RebalanceNode{Name: "n1", Clients: 2, Target: 2, Moved: 2}); got.Nodes[0] != want {
			t.Errorf("got %+v, want %+v", got.Nodes[0], want)
		}
	})
}
