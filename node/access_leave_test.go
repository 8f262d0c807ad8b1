package node

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/webhook"
)

// holdFences makes the fences of a node wait until release is called.
func (c *cluster) holdFences(n *Node) (release func()) {
	entered, released := make(chan struct{}), make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		_ = n.policy.Enter(c.ctx, wire.ClientID{ID: "slow"}, "lobby", func(bool) {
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

// TestRemovalEndsRetriedEvents: a member of a private group is removed while the back end fails.
func TestRemovalEndsRetriedEvents(t *testing.T) {
	long(t)
	c := newCluster(t)
	hook, events := newPickyHook(t, webhook.Kept)
	n := c.found("n1", events, keepLease)
	c.addMembers(n, board, "ann", "bob")
	c.setAccess(n, board, admin.AccessMembers)
	ann, to := c.dial("ann", n), client.ToGroup(board.Name)
	ann.kept(to, "secret")
	hook.has(c, &hook.offered, webhook.Kept, "bob secret")
	c.must(n.ops.SetMember(c.ctx, board, "bob", false))
	ann.kept(client.ToClient("bob"), "bye")
	// Requests that began before the removal must be over.
	c.until("an attempt after the removal", func() error {
		hook.mu.Lock()
		defer hook.mu.Unlock()
		if !slices.ContainsFunc(hook.offered, func(e webhook.Event) bool { return e.Text == "bye" }) {
			return errors.New("none yet")
		}
		return nil
	})
	hook.accept(true)
	c.addMembers(n, board, "eve")
	hook.has(c, &hook.accepted, webhook.Kept, "bob bye")
	ann.kept(to, "welcome")
	hook.has(c, &hook.accepted, webhook.Kept, "bob bye", "eve welcome")
}
