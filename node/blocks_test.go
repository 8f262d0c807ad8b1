package node

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/webhook"
	"imroute/raftfsm"
)

// Every result for a blocked sender equals the one for a recipient who is away.
func TestBlockedSenderSeesSomebodyAway(t *testing.T) {
	c := newCluster(t)
	n1, n2, n3 := c.three(keepLease)
	ann, annWeb := c.dial("ann", n1), c.dial("ann/web", n2)
	bob, eve := c.dial("bob/phone", n3), c.dial("eve", n3)
	c.must(ann.Join(c.ctx, "lobby"))
	c.must(eve.Join(c.ctx, "lobby"))
	presence, room := bob.watch("ann", "ann/web", "eve"), bob.watchGroup("lobby")
	presence.seesOnline("ann/web", "n2")
	room.sees("ann", "eve")

	c.must(annWeb.Block(c.ctx, "bob"))
	for _, n := range []*Node{n1, n2, n3} {
		if !n.fsm.Blocks(wire.ClientID{ID: "ann"}, "bob") {
			t.Errorf("the call has returned, and %s lacks the block", n.Name())
		}
	}
	results := func(user string) (all []string) {
		for _, to := range []client.Address{client.ToClient(user), client.ToClient(user + "/web"), client.ToUser(user), client.ToPrefix(user)} {
			r, _ := bob.SendTo(c.ctx, to, []byte("blocked"), client.WithAck(wire.AckClient), client.WithTimeout(patience))
			r.ID, r.RTT = wire.MessageID{}, 0
			all = append(all, fmt.Sprintf("%+v", r))
		}
		_, err := bob.Request(c.ctx, client.ToClient(user), nil, client.WithTimeout(patience))
		return append(all, wire.ErrorOf(err, wire.Internal).Code.String())
	}
	if blocked, away := results("ann"), results("nobody"); !slices.Equal(blocked, away) || away[4] != "offline" {
		t.Errorf("blocked:\n%q\naway:\n%q", blocked, away)
	}
	presence.seesOffline("ann")
	presence.seesOffline("ann/web")
	room.sees("eve")
	c.dial("bob/tablet", n2).watch("ann").seesOffline("ann")
	eve.watch("ann").seesOnline("ann", "n2")

	eve.send("ann/web", "from eve", wire.AckOwner, wire.Delivered, patience)
	annWeb.hears("from eve")
	ann.send("bob/phone", "from ann", wire.AckOwner, wire.Delivered, patience)
	if got, err := ann.Blocked(c.ctx); err != nil || !slices.Equal(got, []string{"bob"}) {
		t.Errorf("%q, %v", got, err)
	}

	presence.mu.Lock()
	clear(presence.last) // the same sessions are online again
	presence.mu.Unlock()
	c.must(ann.Unblock(c.ctx, "bob"))
	bob.send("ann", "again", wire.AckOwner, wire.Delivered, patience)
	ann.hears("again")
	annWeb.hears("again")
	presence.seesOnline("ann/web", "n2")
	room.sees("ann", "eve")
	c.verify(n1)
}

func TestBlockedStoredMessages(t *testing.T) {
	long(t)
	t.Run("embedded", func(t *testing.T) { testBlockedStored(t, "") })
	t.Run("postgres", func(t *testing.T) { testBlockedStored(t, startDatabase(t).URL("imroute")) })
}

func testBlockedStored(t *testing.T, store string) {
	c, hook := newCluster(t), newHook(t)
	n1, n2, n3 := c.three(keepLease, func(cfg *Config) {
		cfg.Store = store
		cfg.Webhook = Webhook{URL: hook.url, Secret: hookSecret, Events: []string{webhook.Kept}}
	})
	ann, bob, eve := c.reads("ann/web", 0, n1), c.reads("bob", 0, n2), c.reads("eve", 0, n3)
	c.must(ann.Block(c.ctx, "bob"))
	c.must(n3.ops.SetBlocked(c.ctx, wire.ClientID{ID: "away"}, "bob", true))
	_, err := n1.ops.Ban(c.ctx, wire.ClientID{ID: "banned"}, 0, "")
	c.must(err)
	for _, user := range []string{"ann", "away", "banned"} {
		bob.kept(client.ToClient(user), "unwanted")
	}
	eve.kept(client.ToClient("ann"), "wanted")
	ann.gets("eve:wanted")
	c.reads("bob/tablet", 0, n3).gets("bob:unwanted", "bob:unwanted", "bob:unwanted")

	eve.kept(client.ToClient("away"), "wanted")
	c.until("the push for the last message", func() error {
		if len(hook.find(func(e webhook.Event) bool { return e.Client == "away" && e.From == "eve" && e.Unread == 1 })) == 0 {
			return fmt.Errorf("none")
		}
		return nil
	})
	if got := hook.find(func(e webhook.Event) bool { return e.From == "bob" }); len(got) > 0 {
		t.Errorf("pushes: %+v", got)
	}

	c.must(ann.Unblock(c.ctx, "bob"))
	bob.kept(client.ToClient("ann"), "sorry")
	ann.gets("bob:sorry")
	c.reads("ann/phone", 0, n2).gets("eve:wanted", "bob:sorry")

	_, err = n2.ops.ForgetUser(c.ctx, wire.ClientID{ID: "away"})
	c.must(err)
	left, err := bob.History(c.ctx, client.ToClient("away"), client.Page{})
	if err != nil || len(left) > 0 || n3.fsm.HasBlocks() {
		t.Errorf("after the deletion: %v, %v; blocks: %v", left, err, n3.fsm.HasBlocks())
	}
}

func TestFullBlockListSurvivesRestartAndRestore(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1")
	var want []string
	for i := range raftfsm.MaxBlocked {
		want = append(want, fmt.Sprintf("user%04d", i))
	}
	most := raftfsm.BlockList{User: wire.ClientID{ID: "ann"}, Blocked: want[1:]}
	_, err := n.quorum.Propose(c.ctx, &raftfsm.Command{Kind: raftfsm.KindBlock, Blocks: []raftfsm.BlockList{most}})
	c.must(err)
	ann := c.dial("ann/web", n)
	c.must(ann.Block(c.ctx, want[0]))
	for name, why := range map[string]string{"one-more": "1000 users", "ann": "themselves", "bob/web": "device", "api": "back ends", "": "missing"} {
		if err := isError(ann.Block(c.ctx, name), why); err != nil {
			t.Errorf("%q: %v", name, err)
		}
	}
	ann.hangUp()
	has := func(n *Node) {
		t.Helper()
		if got, err := c.dial("ann", n).Blocked(c.ctx); err != nil || !slices.Equal(got, want) {
			t.Errorf("%d names at %s: %v", len(got), n.Name(), err)
		}
	}
	backup := c.backup(n)
	c.stop(n)
	has(c.start(c.config("n1")))
	c.closeAll()
	fresh := c.found("fresh")
	c.must(fresh.ops.Restore(c.ctx, bytes.NewReader(backup), false))
	has(fresh)
}

func TestBlockReturnsWhileANodeIsDead(t *testing.T) {
	long(t)
	c := newCluster(t)
	n1, n2, n3 := c.three()
	c.must(n3.mesh.Close()) // it cannot say goodbye, so its lease has to run out
	c.must(n1.ops.SetBlocked(c.ctx, wire.ClientID{ID: "ann"}, "bob", true))
	if _, live := n1.fsm.Incarnation(n3.id); live || !n2.fsm.HasBlocks() {
		t.Errorf("n3 may still serve clients: %v; n2 has the block: %v", live, n2.fsm.HasBlocks())
	}
}

func TestKickTakesAllDevices(t *testing.T) {
	c := newCluster(t)
	n1, n2, n3 := c.three(keepLease)
	tv, phone, web, anna := c.dial("ann/tv", n1), c.dial("ann/phone", n1), c.dial("ann/web", n2), c.dial("anna", n2)
	for _, k := range []struct {
		id     string
		closes []*user
	}{{"ann/tv", []*user{tv}}, {"ann", []*user{phone, web}}} {
		r, err := n3.ops.Kick(c.ctx, wire.ClientID{ID: k.id}, "enough")
		if err != nil || int(r.Count) != len(k.closes) {
			t.Fatalf("%s: %+v, %v", k.id, r, err)
		}
		for _, u := range k.closes {
			u.sees("the kick", closedWith(wire.Kicked))
			c.routeGoes(n3, u.ID().ID)
		}
	}
	anna.send("ann", "hi", wire.AckOwner, wire.Offline, patience)
	if _, err := n3.ops.Kick(c.ctx, wire.ClientID{ID: "ann"}, ""); !admin.IsNotFound(err) {
		t.Errorf("nobody is left: %v", err)
	}
}
