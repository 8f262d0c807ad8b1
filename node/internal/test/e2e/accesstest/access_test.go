package accesstest

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/gateway/handler"
	"imroute/node/internal/test/kit/testcluster"
)

var board = wire.Topic{Kind: wire.TopicGroup, Name: "board"}

// cannotSend wants live and stored messages to a group to be refused.
func cannotSend(c *testcluster.Cluster, u *testcluster.User, group string) {
	c.T.Helper()
	for _, how := range []client.SendOption{client.WithAck(wire.AckOwner), client.Keep()} {
		if r, _ := u.SendTo(c.Ctx, client.ToGroup(group), []byte("intrusion"), how); r.Code != wire.Forbidden {
			c.T.Errorf("a message of %s: %v %s", u.ID(), r.Code, r.Text)
		}
	}
}

// lockedOut tries every way into a group.
func lockedOut(c *testcluster.Cluster, u *testcluster.User, group string) {
	c.T.Helper()
	c.Until("the client to learn that it is out", func() error {
		if in := u.Groups(); len(in) > 0 {
			return fmt.Errorf("%s is in %v", u.ID(), in)
		}
		return nil
	})
	cannotSend(c, u, group)
	ctx, cancel := context.WithTimeout(c.Ctx, patience)
	defer cancel()
	_, errHistory := u.History(ctx, client.ToGroup(group), client.Page{})
	for what, err := range map[string]error{
		"join": u.Join(ctx, group), "join with keep": u.JoinForGood(ctx, group), "history": errHistory,
		"watch": u.WatchGroup(ctx, group, func(client.Members) {}),
	} {
		if err := refusedWith(err, wire.Forbidden, ""); err != nil {
			c.T.Errorf("%s of %s: %v", what, u.ID(), err)
		}
	}
}

func TestPrivateGroup(t *testing.T) { testcluster.EachStore(t, testPrivateGroup) }

func testPrivateGroup(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
	n1, n2, n3 := c.Three(testcluster.KeepLease, store)
	to := client.ToGroup(board.Name)
	c.AddMembers(n1, board, "ann", "bob")
	ann, bob, eve := c.Dial("ann", n1), c.Dial("bob/web", n2), c.Dial("eve", n3)
	phone := c.Reads("bob/phone", 0, n3)
	ann.Joins(board.Name)
	bob.Joins(board.Name)
	eve.Joins(board.Name)
	eveSees, bobSees := eve.WatchesGroup(board.Name), bob.WatchesGroup(board.Name)
	eveSees.Sees("ann", "bob", "eve")
	bobSees.Sees("ann", "bob", "eve")
	watchEnds := func(v *testcluster.RoomView) {
		t.Helper()
		select {
		case err := <-v.Result:
			c.Must(refusedWith(err, wire.Forbidden, ""))
		case <-time.After(patience):
			t.Fatal("the watch goes on")
		}
	}

	c.SetAccess(n1, board, admin.AccessMembers)
	first := ann.Stores(to, "first")
	phone.Gets("ann:first")
	bob.Hears("first")
	ann.SendsTo(to, "for three", wire.AckOwner, wire.Delivered, 3)
	phone.Hears("for three")
	bob.Hears("for three")
	watchEnds(eveSees)
	lockedOut(c, eve, board.Name)
	c.Must(bob.JoinForGood(c.Ctx, board.Name))
	c.Dial("bob/bot", n3).SendsTo(to, "without a join", wire.AckOwner, wire.Delivered, 3)
	phone.Hears("without a join")
	bob.Hears("without a join")

	c.Must(n1.Parts().SetMember(c.Ctx, board, "bob", false))
	ann.SendsTo(to, "alone", wire.AckOwner, wire.Delivered, 1)
	ann.Stores(to, "secret")
	watchEnds(bobSees)
	lockedOut(c, bob, board.Name)
	lockedOut(c, phone.User, board.Name)
	tablet := c.Reads("bob/tablet", first.At-1, n2) // it was away, and has missed the first message
	ann.Stores(client.ToClient("bob"), "last")
	ann.Sends("eve", "last", wire.AckOwner, wire.Delivered, patience)
	for _, u := range []*testcluster.User{bob, phone.User, tablet.User, eve} {
		u.Hears("last")
	}

	c.AddMembers(n2, board, "bob")
	bob.Joins(board.Name)
	ann.Stores(to, "welcome back")
	bob.Hears("welcome back")
	phone.Gets("ann:welcome back")
	c.Must(phone.LeaveForGood(c.Ctx, board.Name))
	lockedOut(c, bob, board.Name)
	c.Verify(n1)
}

func TestRemovalHoldsAtANodeThatWasCutOff(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three()
		c.AddMembers(n1, board, "bob")
		c.SetAccess(n1, board, admin.AccessMembers)
		time.Sleep(5 * time.Second) // each node enforces that once more by itself, and forgets the members then
		bob := c.Dial("bob/web", n3)
		bob.Joins(board.Name)
		bob.HangUp()
		c.Net.Isolate(c.Host("n3"))
		c.Until("the removal", func() error { return n1.Parts().SetMember(c.Ctx, board, "bob", false) })
		c.Net.Heal()
		c.Until("n3 to reach the store", func() error {
			_, err := n3.Parts().Conversations(c.Ctx, wire.ClientID{ID: "bob"}, 0)
			if ready := n3.Parts().Ready(); !ready.Ready {
				return fmt.Errorf("not ready: %v", ready.Reasons)
			}
			return err
		})
		lockedOut(c, c.Dial("bob/web", n3), board.Name)
	})
}

func TestRemovalFromOpenGroup(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", testcluster.KeepLease)
		c.AddMembers(n, board, "bob")
		ann, bob := c.Dial("ann", n), c.Dial("bob/web", n)
		c.Reads("bob/phone", 0, n).Joins(board.Name)
		bob.Joins(board.Name)
		to := client.ToGroup(board.Name)
		ann.SendsTo(to, "before", wire.AckOwner, wire.Delivered, 2)
		c.Must(n.Parts().SetMember(c.Ctx, board, "bob", false))
		ann.SendsTo(to, "after", wire.AckOwner, wire.Offline, 0)
		bob.Hears("before")
		c.Until("bob to learn of it", func() error {
			if len(bob.Groups()) > 0 {
				return fmt.Errorf("not yet")
			}
			return nil
		})
		bob.Joins(board.Name)
		ann.SendsTo(to, "again", wire.AckOwner, wire.Delivered, 1)
		bob.Hears("again")
	})
}

func TestMutesAndAnnouncements(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, _ := c.Three(testcluster.KeepLease)
		to := client.ToGroup(board.Name)
		ann, bob := c.Dial("ann", n2), c.Dial("bob/web", n2)
		bob.Joins(board.Name)
		c.Must(n1.Parts().SetMuted(c.Ctx, board, "bob", true))
		cannotSend(c, bob, board.Name)
		ann.SendsTo(to, "bob still reads", wire.AckOwner, wire.Delivered, 1)
		c.Must(n1.Parts().SetMuted(c.Ctx, board, "bob", false))
		bob.SendsTo(to, "thanks", wire.AckOwner, wire.Delivered, 1)

		c.Must(n1.Parts().SetWriter(c.Ctx, board, "ann", true))
		got, err := n1.Parts().SetGroup(c.Ctx, board, admin.GroupChange{Announcements: new(true)})
		if err != nil || got.Access != admin.AccessOpen || !got.Announcements || len(got.Writers) != 1 || len(got.Muted) != 0 {
			t.Fatalf("%+v, %v", got, err)
		}
		cannotSend(c, bob, board.Name)
		ann.SendsTo(to, "news", wire.AckOwner, wire.Delivered, 1)
		c.Until("the removal", func() error { return n1.Parts().SetMember(c.Ctx, board, "ann", false) })
		cannotSend(c, ann, board.Name)
	})
}

func TestPrivateByDefaultSurvivesRestartAndRestore(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		eve := c.Dial("eve", n)
		eve.Joins(board.Name)
		c.Must(n.Parts().SetGroupDefault(c.Ctx, admin.EveryTenant, admin.AccessMembers))
		lockedOut(c, eve, board.Name)
		eve.HangUp()
		c.SetAccess(n, wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}, admin.AccessOpen)
		c.AddMembers(n, board, "bob")
		c.Must(n.Parts().SetMuted(c.Ctx, board, "bob", true))
		holds := func(n *node.Node) {
			t.Helper()
			bob, eve := c.Dial("bob", n), c.Dial("eve", n)
			bob.Joins(board.Name)
			cannotSend(c, bob, board.Name)
			lockedOut(c, eve, board.Name)
			eve.Joins("lobby")
			bob.HangUp()
			eve.HangUp()
		}
		backup := c.Backup(n)
		c.Stop(n)
		holds(c.StartNode(c.Config("n1")))
		c.StopAll()
		fresh := c.Found("fresh")
		c.Must(fresh.Parts().Restore(c.Ctx, bytes.NewReader(backup), false))
		c.Until("the next incarnation", func() error {
			if fresh.Parts().Routed == nil || !fresh.Parts().Lease.Holds(clock.Now()) {
				return handler.ErrNoLease
			}
			return nil
		})
		holds(fresh)
	})
}
