package node

import (
	"errors"
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/history"
)

// TestAddedByBackEnd: a back end adds a user whose client id names no device. The session follows
// the group at once.
func TestAddedByBackEnd(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1")
	alice, bob := c.dial("alice", n), c.reads("bob", 0, n)
	alice.kept(client.ToClient("bob"), "first")
	bob.gets("alice:first")
	if err := n.ops.SetMember(c.ctx, wire.Topic{Name: "team"}, "bob", true); err != nil {
		t.Fatal(err)
	}
	alice.kept(client.ToGroup("team"), "welcome")
	alice.kept(client.ToClient("bob"), "direct")
	bob.gets("alice:welcome", "alice:direct")
}

// TestNoRoomToFollow: a session that cannot follow a lasting group ends, and misses nothing.
func TestNoRoomToFollow(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1", func(cfg *Config) { cfg.Limits.TenantGroups = 1 })
	alice, bob := c.dial("alice", n), c.reads("bob", 0, n)
	if err := errors.Join(alice.Join(c.ctx, "first"), n.ops.SetMember(c.ctx, wire.Topic{Name: "team"}, "bob", true)); err != nil {
		t.Fatal(err)
	}
	alice.kept(client.ToGroup("team"), "welcome")
	alice.kept(client.ToClient("bob"), "direct")
	if err := alice.Leave(c.ctx, "first"); err != nil {
		t.Fatal(err)
	}
	bob.gets("alice:welcome", "alice:direct")
}

// TestManyLastingGroups: every lasting group delivers, also beside other groups of the session. One
// more than the limit is refused.
func TestManyLastingGroups(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1")
	bob := c.reads("bob", 0, n)
	if err := bob.Join(c.ctx, "plain"); err != nil {
		t.Fatal(err)
	}
	var joins []history.Op
	for i := range wire.MaxGroups {
		joins = append(joins, history.Op{Kind: history.Join, From: "bob/x", To: history.AddressOf(wire.ToGroup, fmt.Sprint(i))})
	}
	if _, err := n.keep.DoAll(c.ctx, patience, joins...); err != nil {
		t.Fatal(err)
	}
	if err := n.ops.SetMember(c.ctx, wire.Topic{Name: "0"}, "bob", true); err != nil {
		t.Errorf("a repeated call: %v", err)
	}
	if err := n.ops.SetMember(c.ctx, wire.Topic{Name: "more"}, "bob", true); err == nil {
		t.Error("one group too many is accepted")
	}
	for range joins {
		bob.change()
	}
	alice := c.dial("alice", n)
	alice.kept(client.ToGroup(fmt.Sprint(wire.MaxGroups-1)), "last group")
	alice.kept(client.ToClient("bob"), "direct")
	bob.gets("alice:last group", "alice:direct")
}
