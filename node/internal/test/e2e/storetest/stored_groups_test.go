package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

// TestAddedByBackEnd: a back end adds a user whose client id names no device. The session follows
// the group at once.
func TestAddedByBackEnd(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		alice, bob := c.Dial("alice", n), c.Reads("bob", 0, n)
		alice.Stores(client.ToClient("bob"), "first")
		bob.Gets("alice:first")
		if err := n.Parts().SetMember(c.Ctx, wire.Topic{Name: "team"}, "bob", true); err != nil {
			t.Fatal(err)
		}
		alice.Stores(client.ToGroup("team"), "welcome")
		alice.Stores(client.ToClient("bob"), "direct")
		bob.Gets("alice:welcome", "alice:direct")
	})
}

// TestNoRoomToFollow: a session that cannot follow a lasting group ends, and misses nothing.
func TestNoRoomToFollow(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", func(cfg *node.Config) { cfg.Limits.TenantGroups = 1 })
		alice, bob := c.Dial("alice", n), c.Reads("bob", 0, n)
		if err := errors.Join(alice.Join(c.Ctx, "first"), n.Parts().SetMember(c.Ctx, wire.Topic{Name: "team"}, "bob", true)); err != nil {
			t.Fatal(err)
		}
		alice.Stores(client.ToGroup("team"), "welcome")
		alice.Stores(client.ToClient("bob"), "direct")
		if err := alice.Leave(c.Ctx, "first"); err != nil {
			t.Fatal(err)
		}
		bob.Gets("alice:welcome", "alice:direct")
	})
}

// TestManyLastingGroups: every lasting group delivers, also beside other groups of the session. One
// more than the limit is refused.
func TestManyLastingGroups(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		bob := c.Reads("bob", 0, n)
		if err := bob.Join(c.Ctx, "plain"); err != nil {
			t.Fatal(err)
		}
		var joins []store.Op
		for i := range wire.MaxGroups {
			joins = append(joins, store.Op{Kind: store.Join, From: "bob/x", To: store.AddressOf(wire.ToGroup, fmt.Sprint(i))})
		}
		if _, err := n.Parts().Coordinator.DoAll(c.Ctx, patience, joins...); err != nil {
			t.Fatal(err)
		}
		if err := n.Parts().SetMember(c.Ctx, wire.Topic{Name: "0"}, "bob", true); err != nil {
			t.Errorf("a repeated call: %v", err)
		}
		if err := n.Parts().SetMember(c.Ctx, wire.Topic{Name: "more"}, "bob", true); err == nil {
			t.Error("one group too many is accepted")
		}
		for range joins {
			bob.Change()
		}
		alice := c.Dial("alice", n)
		alice.Stores(client.ToGroup(fmt.Sprint(wire.MaxGroups-1)), "last group")
		alice.Stores(client.ToClient("bob"), "direct")
		bob.Gets("alice:last group", "alice:direct")
	})
}

// TestLastingMemberStays: only a lasting leave takes a session out of a lasting group. Otherwise
// the next direct message would move the device past messages that it never got.
func TestLastingMemberStays(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		alice, bob, team := c.Dial("alice", n), c.Reads("bob", 0, n), client.ToGroup("team")
		if err := errors.Join(bob.JoinForGood(c.Ctx, "team"), bob.Join(c.Ctx, "team"), alice.Join(c.Ctx, "team")); err != nil {
			t.Fatal(err)
		}
		alice.Stores(team, "first")
		bob.Gets("alice:first")
		if err := bob.Leave(c.Ctx, "team"); err != nil {
			t.Fatal(err)
		}
		alice.Stores(team, "after a leave")
		if closed, err := n.Parts().CloseGroup(c.Ctx, wire.Topic{Kind: wire.TopicGroup, Name: "team"}, ""); err != nil || closed.Count != 1 {
			t.Errorf("%+v, %v; want only alice removed", closed, err)
		}
		alice.Stores(team, "after closing")
		if err := bob.LeaveForGood(c.Ctx, "team"); err != nil {
			t.Fatal(err)
		}
		alice.Stores(team, "not for bob")
		alice.Stores(client.ToClient("bob"), "direct")
		bob.Gets("alice:after a leave", "alice:after closing", "alice:direct")
	})
}

// TestLeavesDuringSync: a sync may still find the membership that its session has just ended.
func TestLeavesDuringSync(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		alice := c.Dial("alice", n)
		if err := n.Parts().SetMember(c.Ctx, wire.Topic{Name: "team"}, "bob", true); err != nil {
			t.Fatal(err)
		}
		bob := c.RawLoginFrame(n, &wire.Frame{Type: wire.TypeLogin, Client: "bob", Instance: 1, Attempt: 1, Version: wire.ProtocolVersion, Keep: 1})
		bob.Want(wire.TypeWelcome)
		leave := wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeLeave, To: "team", Keep: 1, ID: 1})
		if _, err := bob.Conn.Write(wire.AppendFrame(leave, &wire.Frame{Type: wire.TypeSync, ID: 2})); err != nil {
			t.Fatal(err)
		}
		bob.Want(wire.TypeResult)
		bob.Want(wire.TypeResult)
		alice.Stores(client.ToGroup("team"), "not for bob")
		alice.Stores(client.ToClient("bob"), "direct")
		if f := bob.Want(wire.TypeDeliver); string(f.Payload) != "direct" {
			t.Errorf("bob gets %q", f.Payload)
		}
	})
}

// TestOldLeave: a device hears that its user has left a group long ago. The membership that the
// device has asked for since then goes on.
func TestOldLeave(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		alice, team := c.Dial("alice", n), wire.Topic{Name: "team"}
		since := alice.Stores(client.ToClient("bob"), "first").At
		if err := errors.Join(n.Parts().SetMember(c.Ctx, team, "bob", true), n.Parts().SetMember(c.Ctx, team, "bob", false)); err != nil {
			t.Fatal(err)
		}
		cfg, u := testcluster.DialConfig("bob", n)
		bob := &testcluster.Reader{User: u, Changes: make(chan client.Change, 10)}
		cfg.Groups, cfg.Sync = []string{"team"}, &client.Sync{Since: since, OnChange: func(c client.Change) { bob.Changes <- c }}
		cfg.OnLeft = func(group string, why *wire.Error) { t.Errorf("bob is told that he left %s: %v", group, why) }
		if err := c.TryDial(cfg, u); err != nil {
			t.Fatal(err)
		}
		if got := bob.Change(); got != "left team" {
			t.Errorf("bob hears %s", got)
		}
		alice.Stores(client.ToClient("bob"), "the sync has ended")
		bob.Gets("alice:the sync has ended")
		alice.Stores(client.ToGroup("team"), "for all who are there")
		alice.Stores(client.ToClient("bob"), "direct")
		bob.Gets("alice:for all who are there", "alice:direct")
	})
}

// TestRestoredMembership: a backup brings back a membership while the device stays connected.
func TestRestoredMembership(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		alice, bob := c.Dial("alice", n), c.Reads("bob", 0, n)
		if err := bob.JoinForGood(c.Ctx, "team"); err != nil {
			t.Fatal(err)
		}
		backup := c.Backup(n)
		if err := errors.Join(bob.LeaveForGood(c.Ctx, "team"), n.Parts().Restore(c.Ctx, bytes.NewReader(backup), true)); err != nil {
			t.Fatal(err)
		}
		alice.Stores(client.ToGroup("team"), "welcome back")
		alice.Stores(client.ToClient("bob"), "direct")
		bob.Gets("alice:welcome back", "alice:direct")
	})
}

// TestJoinWithNumber: a database cannot store every number that a frame can have.
func TestJoinWithNumber(t *testing.T) {
	tier.Long(t, "waits in real time")
	c := testcluster.Parallel(t)
	n := c.Found("n1", func(cfg *node.Config) { cfg.Store = pgrig.Start(t).URL("imroute") })
	c.Dial("alice", n).Stores(client.ToClient("carol"), "the store is ready")
	bob := c.RawLogin(n, "bob", 1, 1)
	bob.Want(wire.TypeWelcome)
	if f, _ := bob.Ask(wire.Frame{Type: wire.TypeJoin, To: "team", Keep: 1, ID: 1, Seq: 1 << 63}); f.Code != wire.Joined {
		t.Errorf("%+v", f)
	}
}
