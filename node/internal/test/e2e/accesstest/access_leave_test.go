package accesstest

import (
	"fmt"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/access"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// holdFences makes the fences of a node wait until release is called.
func holdFences(c *testcluster.Cluster, n *node.Node) (release func()) {
	entered, released := make(chan struct{}), make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		_ = n.Parts().Access.Enter(c.Ctx, access.MembershipOf(wire.ClientID{ID: "slow"}, "lobby"), true, func(bool) {
			close(entered)
			<-released
		})
	})
	<-entered
	release = sync.OnceFunc(func() {
		close(released)
		wg.Wait()
	})
	c.T.Cleanup(release)
	return release
}

// TestLeavesOfAnOutsiderStopNoRemoval: a client sends more leaves than a node fences at once.
func TestLeavesOfAnOutsiderStopNoRemoval(t *testing.T) {
	tier.Long(t, "waits in real time")
	c := testcluster.Parallel(t)
	n := c.Found("n1", testcluster.KeepLease)
	c.AddMembers(n, board, "ann", "bob")
	c.SetAccess(n, board, admin.AccessMembers)
	ann, bob, phone := c.Dial("ann", n), c.Dial("bob/web", n), c.Dial("bob/phone", n)
	ann.Joins(board.Name)
	bob.Joins(board.Name)
	eve := c.RawLogin(n, "eve", 1, 1)
	eve.Want(wire.TypeWelcome)

	release := holdFences(c, n)
	var leaves []byte
	for id := range uint64(4200) {
		leaves = wire.AppendFrame(leaves, &wire.Frame{Type: wire.TypeLeave, Kind: wire.ToGroup, To: board.Name, Keep: 1, ID: id + 1})
	}
	_, err := eve.Conn.Write(leaves)
	c.Must(err)
	if f := eve.Want(wire.TypeResult); f.Code != wire.Timeout {
		t.Fatalf("a leave beyond the limit: %v %s", f.Code, f.Text)
	}
	results := make(chan error, 2)
	go func() { results <- n.Parts().SetMember(c.Ctx, board, "ann", false) }()
	go func() { results <- phone.LeaveForGood(c.Ctx, board.Name) }()
	c.Until("both to be stored", func() error {
		members, err := n.Parts().GroupMembers(c.Ctx, board, admin.GroupQuery{Lasting: true, Limit: 10})
		if err == nil && members.Count > 0 && len(results) == 0 {
			return fmt.Errorf("%d members are left", members.Count)
		}
		return err
	})
	release()
	c.Must(<-results, <-results)
	lockedOut(c, ann, board.Name)
	lockedOut(c, bob, board.Name)
}
