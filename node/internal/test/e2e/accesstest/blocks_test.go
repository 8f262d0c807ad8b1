package accesstest

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
)

// Every result for a blocked sender equals the one for a recipient who is away.
func TestBlockedSenderSeesSomebodyAway(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(testcluster.KeepLease)
		ann, annWeb := c.Dial("ann", n1), c.Dial("ann/web", n2)
		bob, eve := c.Dial("bob/phone", n3), c.Dial("eve", n3)
		c.Must(ann.Join(c.Ctx, "lobby"))
		c.Must(eve.Join(c.Ctx, "lobby"))
		presence, room := bob.Watches("ann", "ann/web", "eve"), bob.WatchesGroup("lobby")
		presence.SeesOnline("ann/web", "n2")
		room.Sees("ann", "eve")

		c.Must(annWeb.Block(c.Ctx, "bob"))
		for _, n := range []*node.Node{n1, n2, n3} {
			if !n.Parts().Table.Blocks(wire.ClientID{ID: "ann"}, "bob") {
				t.Errorf("the call has returned, and %s lacks the block", n.Name())
			}
		}
		results := func(user string) (all []string) {
			for _, to := range []client.Address{client.ToClient(user), client.ToClient(user + "/web"), client.ToUser(user), client.ToPrefix(user)} {
				r, _ := bob.SendTo(c.Ctx, to, []byte("blocked"), client.WithAck(wire.AckClient), client.WithTimeout(wire.MaxTimeout))
				r.ID, r.RTT = wire.MessageID{}, 0
				all = append(all, fmt.Sprintf("%+v", r))
			}
			_, err := bob.Request(c.Ctx, client.ToClient(user), nil, client.WithTimeout(wire.MaxTimeout))
			return append(all, wire.ErrorOf(err, wire.Internal).Code.String())
		}
		if blocked, away := results("ann"), results("nobody"); !slices.Equal(blocked, away) || away[4] != "offline" {
			t.Errorf("blocked:\n%q\naway:\n%q", blocked, away)
		}
		presence.SeesOffline("ann")
		presence.SeesOffline("ann/web")
		room.Sees("eve")
		c.Dial("bob/tablet", n2).Watches("ann").SeesOffline("ann")
		eve.Watches("ann").SeesOnline("ann", "n2")

		eve.Sends("ann/web", "from eve", wire.AckOwner, wire.Delivered, patience)
		annWeb.Hears("from eve")
		ann.Sends("bob/phone", "from ann", wire.AckOwner, wire.Delivered, patience)
		if got, err := ann.Blocked(c.Ctx); err != nil || !slices.Equal(got, []string{"bob"}) {
			t.Errorf("%q, %v", got, err)
		}

		presence.Mu.Lock()
		clear(presence.Last) // the same sessions are online again
		presence.Mu.Unlock()
		c.Must(ann.Unblock(c.Ctx, "bob"))
		bob.Sends("ann", "again", wire.AckOwner, wire.Delivered, patience)
		ann.Hears("again")
		annWeb.Hears("again")
		presence.SeesOnline("ann/web", "n2")
		room.Sees("ann", "eve")
		c.Verify(n1)
	})
}

func TestBlockedStoredMessages(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.EachStore(t, testBlockedStored)
}

func testBlockedStored(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
	hook := c.NewHook()
	n1, n2, n3 := c.Three(testcluster.KeepLease, func(cfg *node.Config) {
		store(cfg)
		cfg.Webhook = node.Webhook{URL: hook.URL, Secret: testcluster.HookSecret, Events: []string{webhook.Kept}}
	})
	ann, bob, eve := c.Reads("ann/web", 0, n1), c.Reads("bob", 0, n2), c.Reads("eve", 0, n3)
	c.Must(ann.Block(c.Ctx, "bob"))
	c.Must(n3.Parts().SetBlocked(c.Ctx, wire.ClientID{ID: "away"}, "bob", true))
	_, err := n1.Parts().Ban(c.Ctx, wire.ClientID{ID: "banned"}, 0, "")
	c.Must(err)
	for _, user := range []string{"ann", "away", "banned"} {
		bob.Stores(client.ToClient(user), "unwanted")
	}
	eve.Stores(client.ToClient("ann"), "wanted")
	ann.Gets("eve:wanted")
	c.Reads("bob/tablet", 0, n3).Gets("bob:unwanted", "bob:unwanted", "bob:unwanted")

	eve.Stores(client.ToClient("away"), "wanted")
	c.Until("the push for the last message", func() error {
		if len(hook.Find(func(e webhook.Event) bool { return e.Client == "away" && e.From == "eve" && e.Unread == 1 })) == 0 {
			return fmt.Errorf("none")
		}
		return nil
	})
	if got := hook.Find(func(e webhook.Event) bool { return e.From == "bob" }); len(got) > 0 {
		t.Errorf("pushes: %+v", got)
	}

	c.Must(ann.Unblock(c.Ctx, "bob"))
	bob.Stores(client.ToClient("ann"), "sorry")
	ann.Gets("bob:sorry")
	c.Reads("ann/phone", 0, n2).Gets("eve:wanted", "bob:sorry")

	_, err = n2.Parts().ForgetUser(c.Ctx, wire.ClientID{ID: "away"})
	c.Must(err)
	left, err := bob.History(c.Ctx, client.ToClient("away"), client.Page{})
	if err != nil || len(left) > 0 || n3.Parts().Table.HasBlocks() {
		t.Errorf("after the deletion: %v, %v; blocks: %v", left, err, n3.Parts().Table.HasBlocks())
	}
}

func TestFullBlockListSurvivesRestartAndRestore(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		var want []string
		for i := range raftfsm.MaxBlocked {
			want = append(want, fmt.Sprintf("user%04d", i))
		}
		most := raftfsm.BlockList{User: wire.ClientID{ID: "ann"}, Blocked: want[1:]}
		_, err := n.Parts().Quorum.Propose(c.Ctx, &raftfsm.Command{Kind: raftfsm.KindBlock, Blocks: []raftfsm.BlockList{most}})
		c.Must(err)
		ann := c.Dial("ann/web", n)
		c.Must(ann.Block(c.Ctx, want[0]))
		for name, why := range map[string]string{"one-more": "1000 users", "ann": "themselves", "bob/web": "device", "api": "back ends", "": "missing"} {
			if err := testcluster.IsError(ann.Block(c.Ctx, name), why); err != nil {
				t.Errorf("%q: %v", name, err)
			}
		}
		ann.HangUp()
		has := func(n *node.Node) {
			t.Helper()
			if got, err := c.Dial("ann", n).Blocked(c.Ctx); err != nil || !slices.Equal(got, want) {
				t.Errorf("%d names at %s: %v", len(got), n.Name(), err)
			}
		}
		backup := c.Backup(n)
		c.Stop(n)
		has(c.StartNode(c.Config("n1")))
		c.StopAll()
		fresh := c.Found("fresh")
		c.Must(fresh.Parts().Restore(c.Ctx, bytes.NewReader(backup), false))
		has(fresh)
	})
}

func TestBlockReturnsWhileANodeIsDead(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		c.Must(n3.Parts().Mesh.Close()) // it cannot say goodbye, so its lease has to run out
		c.Must(n1.Parts().SetBlocked(c.Ctx, wire.ClientID{ID: "ann"}, "bob", true))
		if _, live := n1.Parts().Table.Incarnation(n3.ID()); live || !n2.Parts().Table.HasBlocks() {
			t.Errorf("n3 may still serve clients: %v; n2 has the block: %v", live, n2.Parts().Table.HasBlocks())
		}
	})
}

func TestKickTakesAllDevices(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(testcluster.KeepLease)
		tv, phone, web, anna := c.Dial("ann/tv", n1), c.Dial("ann/phone", n1), c.Dial("ann/web", n2), c.Dial("anna", n2)
		for _, k := range []struct {
			id     string
			closes []*testcluster.User
		}{{"ann/tv", []*testcluster.User{tv}}, {"ann", []*testcluster.User{phone, web}}} {
			r, err := n3.Parts().Kick(c.Ctx, wire.ClientID{ID: k.id}, "enough")
			if err != nil || int(r.Count) != len(k.closes) {
				t.Fatalf("%s: %+v, %v", k.id, r, err)
			}
			for _, u := range k.closes {
				u.Sees("the kick", testcluster.ClosedWith(wire.Kicked))
				c.AwaitNoRoute(n3, u.ID().ID)
			}
		}
		anna.Sends("ann", "hi", wire.AckOwner, wire.Offline, patience)
		if _, err := n3.Parts().Kick(c.Ctx, wire.ClientID{ID: "ann"}, ""); !admin.IsNotFound(err) {
			t.Errorf("nobody is left: %v", err)
		}
	})
}
