package node

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/session"
)

var board = wire.Topic{Kind: wire.TopicGroup, Name: "board"}

func (c *cluster) setAccess(at *Node, group wire.Topic, access string) {
	c.t.Helper()
	_, err := at.ops.SetGroup(c.ctx, group, admin.GroupChange{Access: access})
	c.must(err)
}

func (c *cluster) addMembers(at *Node, group wire.Topic, users ...string) {
	c.t.Helper()
	for _, user := range users {
		c.until("a new member", func() error { return at.ops.SetMember(c.ctx, group, user, true) })
	}
}

// cannotSend wants live and stored messages to a group to be refused.
func (c *cluster) cannotSend(u *user, group string) {
	c.t.Helper()
	for _, how := range []client.SendOption{client.WithAck(wire.AckOwner), client.Keep()} {
		if r, _ := u.SendTo(c.ctx, client.ToGroup(group), []byte("intrusion"), how); r.Code != wire.Forbidden {
			c.t.Errorf("a message of %s: %v %s", u.ID(), r.Code, r.Text)
		}
	}
}

// lockedOut tries every way into a group.
func (c *cluster) lockedOut(u *user, group string) {
	c.t.Helper()
	c.until("the client to learn that it is out", func() error {
		if in := u.Groups(); len(in) > 0 {
			return fmt.Errorf("%s is in %v", u.ID(), in)
		}
		return nil
	})
	c.cannotSend(u, group)
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	_, errHistory := u.History(ctx, client.ToGroup(group), client.Page{})
	for what, err := range map[string]error{
		"join": u.Join(ctx, group), "join with keep": u.JoinForGood(ctx, group), "history": errHistory,
		"watch": u.WatchGroup(ctx, group, func(client.Members) {}),
	} {
		if err := refusedWith(err, wire.Forbidden, ""); err != nil {
			c.t.Errorf("%s of %s: %v", what, u.ID(), err)
		}
	}
}

func TestPrivateGroup(t *testing.T) {
	t.Run("embedded", func(t *testing.T) { testPrivateGroup(t, "") })
	t.Run("postgres", func(t *testing.T) {
		long(t)
		testPrivateGroup(t, startDatabase(t).URL("imroute"))
	})
}

func testPrivateGroup(t *testing.T, store string) {
	c := newCluster(t)
	n1, n2, n3 := c.three(keepLease, func(cfg *Config) { cfg.Store = store })
	to := client.ToGroup(board.Name)
	c.addMembers(n1, board, "ann", "bob")
	ann, bob, eve := c.dial("ann", n1), c.dial("bob/web", n2), c.dial("eve", n3)
	phone := c.reads("bob/phone", 0, n3)
	ann.join(board.Name)
	bob.join(board.Name)
	eve.join(board.Name)
	eveSees, bobSees := eve.watchGroup(board.Name), bob.watchGroup(board.Name)
	eveSees.sees("ann", "bob", "eve")
	bobSees.sees("ann", "bob", "eve")
	watchEnds := func(v *roomView) {
		t.Helper()
		select {
		case err := <-v.result:
			c.must(refusedWith(err, wire.Forbidden, ""))
		case <-time.After(patience):
			t.Fatal("the watch goes on")
		}
	}

	c.setAccess(n1, board, admin.AccessMembers)
	first := ann.kept(to, "first")
	phone.gets("ann:first")
	bob.hears("first")
	ann.sendTo(to, "for three", wire.AckOwner, wire.Delivered, 3)
	phone.hears("for three")
	bob.hears("for three")
	watchEnds(eveSees)
	c.lockedOut(eve, board.Name)
	c.must(bob.JoinForGood(c.ctx, board.Name))
	c.dial("bob/bot", n3).sendTo(to, "without a join", wire.AckOwner, wire.Delivered, 3)
	phone.hears("without a join")
	bob.hears("without a join")

	c.must(n1.ops.SetMember(c.ctx, board, "bob", false))
	ann.sendTo(to, "alone", wire.AckOwner, wire.Delivered, 1)
	ann.kept(to, "secret")
	watchEnds(bobSees)
	c.lockedOut(bob, board.Name)
	c.lockedOut(phone.user, board.Name)
	tablet := c.reads("bob/tablet", first.At-1, n2) // it was away, and has missed the first message
	ann.kept(client.ToClient("bob"), "last")
	ann.send("eve", "last", wire.AckOwner, wire.Delivered, patience)
	for _, u := range []*user{bob, phone.user, tablet.user, eve} {
		u.hears("last")
	}

	c.addMembers(n2, board, "bob")
	bob.join(board.Name)
	ann.kept(to, "welcome back")
	bob.hears("welcome back")
	phone.gets("ann:welcome back")
	c.must(phone.LeaveForGood(c.ctx, board.Name))
	c.lockedOut(bob, board.Name)
	c.verify(n1)
}

func TestRemovalFromOpenGroup(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1", keepLease)
	c.addMembers(n, board, "bob")
	ann, bob := c.dial("ann", n), c.dial("bob/web", n)
	c.reads("bob/phone", 0, n).join(board.Name)
	bob.join(board.Name)
	to := client.ToGroup(board.Name)
	ann.sendTo(to, "before", wire.AckOwner, wire.Delivered, 2)
	c.must(n.ops.SetMember(c.ctx, board, "bob", false))
	ann.sendTo(to, "after", wire.AckOwner, wire.Offline, 0)
	bob.hears("before")
	c.until("bob to learn of it", func() error {
		if len(bob.Groups()) > 0 {
			return fmt.Errorf("not yet")
		}
		return nil
	})
	bob.join(board.Name)
	ann.sendTo(to, "again", wire.AckOwner, wire.Delivered, 1)
	bob.hears("again")
}

func TestMutesAndAnnouncements(t *testing.T) {
	c := newCluster(t)
	n1, n2, _ := c.three(keepLease)
	to := client.ToGroup(board.Name)
	ann, bob := c.dial("ann", n2), c.dial("bob/web", n2)
	bob.join(board.Name)
	c.must(n1.ops.SetMuted(c.ctx, board, "bob", true))
	c.cannotSend(bob, board.Name)
	ann.sendTo(to, "bob still reads", wire.AckOwner, wire.Delivered, 1)
	c.must(n1.ops.SetMuted(c.ctx, board, "bob", false))
	bob.sendTo(to, "thanks", wire.AckOwner, wire.Delivered, 1)

	c.must(n1.ops.SetWriter(c.ctx, board, "ann", true))
	got, err := n1.ops.SetGroup(c.ctx, board, admin.GroupChange{Announcements: new(true)})
	if err != nil || got.Access != admin.AccessOpen || !got.Announcements || len(got.Writers) != 1 || len(got.Muted) != 0 {
		t.Fatalf("%+v, %v", got, err)
	}
	c.cannotSend(bob, board.Name)
	ann.sendTo(to, "news", wire.AckOwner, wire.Delivered, 1)
	c.until("the removal", func() error { return n1.ops.SetMember(c.ctx, board, "ann", false) })
	c.cannotSend(ann, board.Name)
}

func TestPrivateByDefaultSurvivesRestartAndRestore(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1")
	eve := c.dial("eve", n)
	eve.join(board.Name)
	c.must(n.ops.SetGroupDefault(c.ctx, admin.EveryTenant, admin.AccessMembers))
	c.lockedOut(eve, board.Name)
	eve.hangUp()
	c.setAccess(n, wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}, admin.AccessOpen)
	c.addMembers(n, board, "bob")
	c.must(n.ops.SetMuted(c.ctx, board, "bob", true))
	holds := func(n *Node) {
		t.Helper()
		bob, eve := c.dial("bob", n), c.dial("eve", n)
		bob.join(board.Name)
		c.cannotSend(bob, board.Name)
		c.lockedOut(eve, board.Name)
		eve.join("lobby")
		bob.hangUp()
		eve.hangUp()
	}
	backup := c.backup(n)
	c.stop(n)
	holds(c.start(c.config("n1")))
	c.closeAll()
	fresh := c.found("fresh")
	c.must(fresh.ops.Restore(c.ctx, bytes.NewReader(backup), false))
	c.until("the next incarnation", func() error {
		if fresh.sessions.LeaseLeft() <= 0 {
			return session.ErrNoLease
		}
		return nil
	})
	holds(fresh)
}

// BenchmarkPrivateGroup measures a message to 1,000 members on three nodes, until the sender learns
// how many were reached. The members have no connections, so the check weighs as much as it can.
func BenchmarkPrivateGroup(b *testing.B) {
	c, nodes := benchCluster(b)
	const members = 1000
	for _, access := range []string{admin.AccessOpen, admin.AccessMembers} {
		group := wire.Topic{Kind: wire.TopicGroup, Name: fmt.Sprintf("%s-%08x", access, wire.NewID())}
		if access == admin.AccessMembers { // the open group is measured without any rule
			c.addMembers(nodes[0], group, "alice")
			for i := range members {
				c.addMembers(nodes[0], group, fmt.Sprintf("stand-in-%d", i))
			}
			c.setAccess(nodes[0], group, access)
		}
		crowd(b, group, members, nodes...)
		b.Run(access, func(b *testing.B) {
			alice, payload := c.dial("alice", nodes[0]), make([]byte, 128)
			defer alice.hangUp()
			for b.Loop() {
				r, err := alice.SendTo(c.ctx, client.ToGroup(group.Name), payload, client.WithAck(wire.AckOwner), client.WithTimeout(patience))
				if err != nil || r.Count != members {
					b.Fatalf("%v %v, %d reached", r.Code, err, r.Count)
				}
			}
		})
	}
}
