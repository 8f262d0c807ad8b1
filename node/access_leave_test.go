package node

import (
	"fmt"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/access"
)

// holdFences makes the fences of a node wait until release is called.
func (c *cluster) holdFences(n *Node) (release func()) {
	entered, released := make(chan struct{}), make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		_ = n.access.Enter(c.ctx, access.SeatOf(wire.ClientID{ID: "slow"}, "lobby"), func(bool) {
			close(entered)
			<-released
		})
	})
	<-entered
	release = sync.OnceFunc(func() {
		close(released)
		wg.Wait()
	})
	c.t.Cleanup(release)
	return release
}

// TestLeavesOfAnOutsiderStopNoRemoval: a client sends more leaves than a node fences at once.
func TestLeavesOfAnOutsiderStopNoRemoval(t *testing.T) {
	long(t)
	c := newCluster(t)
	n := c.found("n1", keepLease)
	c.addMembers(n, board, "ann", "bob")
	c.setAccess(n, board, admin.AccessMembers)
	ann, bob, phone := c.dial("ann", n), c.dial("bob/web", n), c.dial("bob/phone", n)
	ann.join(board.Name)
	bob.join(board.Name)
	eve := rawLogin(t, n, "eve", 1, 1)
	eve.want(wire.TypeWelcome)

	release := c.holdFences(n)
	var leaves []byte
	for id := range uint64(4200) {
		leaves = wire.AppendFrame(leaves, &wire.Frame{Type: wire.TypeLeave, Kind: wire.ToGroup, To: board.Name, Keep: 1, ID: id + 1})
	}
	_, err := eve.conn.Write(leaves)
	c.must(err)
	if f := eve.want(wire.TypeResult); f.Code != wire.Timeout {
		t.Fatalf("a leave beyond the limit: %v %s", f.Code, f.Text)
	}
	results := make(chan error, 2)
	go func() { results <- n.ops.SetMember(c.ctx, board, "ann", false) }()
	go func() { results <- phone.LeaveForGood(c.ctx, board.Name) }()
	c.until("both to be stored", func() error {
		members, err := n.ops.GroupMembers(c.ctx, board, admin.GroupQuery{Lasting: true, Limit: 10})
		if err == nil && members.Count > 0 && len(results) == 0 {
			return fmt.Errorf("%d members are left", members.Count)
		}
		return err
	})
	release()
	c.must(<-results, <-results)
	c.lockedOut(ann, board.Name)
	c.lockedOut(bob, board.Name)
}
