package storetest

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/base/system"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// phone is a device that notes its messages, recalls and leaves in one list.
type phone struct {
	*testcluster.User
	news chan string
	at   atomic.Uint64 // of the last message
}

func dialPhone(c *testcluster.Cluster, id string, since uint64, limit int, at *node.Node) *phone {
	c.T.Helper()
	cfg, u := testcluster.DialConfig(id, at)
	p := &phone{User: u, news: make(chan string, 10_000)}
	cfg.OnMessage = func(m client.Message) {
		p.at.Store(m.At)
		p.news <- "[" + string(m.Payload) + "]"
	}
	cfg.Sync = &client.Sync{Since: since, Limit: limit, OnChange: func(change client.Change) {
		switch m := change.Recalled; {
		case change.Left != nil:
			p.news <- "left " + change.Left.With.Name()
		case m == nil:
		case m.Erased:
			p.news <- "erased " + m.With.Name()
		case m.All:
			p.news <- "deleted " + m.With.Name()
		default:
			p.news <- "recalled " + m.With.Name()
		}
	}}
	c.Must(c.TryDial(cfg, u))
	return p
}

// learns wants exactly this news next.
func (p *phone) learns(want ...string) {
	p.T.Helper()
	for _, w := range want {
		select {
		case got := <-p.news:
			if got != w {
				p.T.Fatalf("%s learns %q, want %q of %q", p.ID(), got, w, want)
			}
		case <-time.After(patience):
			p.T.Fatalf("%s waits for %q of %q", p.ID(), w, want)
		}
	}
}

// served returns all texts that a node gives bob of his conversation with alice, by each way.
func served(c *testcluster.Cluster, bob *testcluster.User, api *admin.Client) (texts string, errs []error) {
	page, err := bob.History(c.Ctx, client.ToClient("alice"), client.Page{})
	for _, m := range page {
		texts += string(m.Payload)
	}
	overHTTP, errHTTP := api.Messages(c.Ctx, admin.ConversationRef{User: "bob", Kind: wire.ToUser, With: "alice"}, admin.MessageQuery{})
	for _, m := range overHTTP.Messages {
		if m.Payload != nil {
			texts += *m.Payload
		}
	}
	return texts, []error{err, errHTTP}
}

// TestGoneAtOnce: a follower learns of a commit later than the writer answers it.
func TestGoneAtOnce(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		c.Three(store, testcluster.KeepLease)
		nodes := c.Running()
		alice := c.Dial("alice", nodes[0])
		for round := range 12 {
			n := nodes[round%3]
			bob, api := c.Dial(fmt.Sprint("bob/", round), n), c.API(n)
			seq := alice.Stores(client.ToClient("bob"), "secret").Seq
			if texts, errs := served(c, bob, api); texts != "secretsecret" {
				t.Fatalf("%s serves %q of a stored message: %v", n.Name(), texts, errs)
			}
			if round < 3 {
				c.Must(alice.Recall(c.Ctx, client.ToClient("bob"), seq))
			} else {
				// The node that carries out a deletion knows of it, so another one must do that.
				_, err := nodes[(round+1)%3].Parts().ForgetUser(c.Ctx, wire.ClientID{ID: "alice"})
				c.Must(err)
			}
			if texts, errs := served(c, bob, api); texts != "" || errors.Join(errs...) != nil {
				t.Fatalf("round %d: %s serves %q: %v", round, n.Name(), texts, errs)
			}
		}
	})
}

// severable is a socket of the mesh that loses all packets on request.
type severable struct {
	net.PacketConn
	cut *atomic.Bool
}

func (s severable) WriteTo(b []byte, to net.Addr) (int, error) {
	if s.cut.Load() {
		return len(b), nil
	}
	return s.PacketConn.WriteTo(b, to)
}

func (s severable) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := s.PacketConn.ReadFrom(b)
		if err != nil || !s.cut.Load() {
			return n, from, err
		}
	}
}

// TestCutOffNodeServesNoText: the node cannot learn of a recall, so it must refuse. That also holds
// for a writer that does not know yet that it was deposed.
func TestCutOffNodeServesNoText(t *testing.T) {
	for role, writes := range map[string]bool{"follower": false, "writer": true} {
		t.Run(role, func(t *testing.T) {
			tier.CI(t, "a long story in virtual time")
			testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) { cutOff(t, c, store, writes) })
		})
	}
}

func cutOff(t *testing.T, c *testcluster.Cluster, store func(*node.Config), writes bool) {
	cut := map[string]*atomic.Bool{"n1": {}, "n2": {}, "n3": {}}
	c.Three(store, testcluster.KeepLease, func(cfg *node.Config) {
		flag := cut[cfg.Name]
		cfg.Host = &system.Host{ListenPacket: func(bind string) (net.PacketConn, error) {
			conn, err := c.ListenPacket(bind)
			return severable{conn, flag}, err
		}}
	})
	seq := c.Dial("alice/first", c.Running()[0]).Stores(client.ToClient("bob"), "secret").Seq
	var alone, other *node.Node
	c.Until("a writer", func() error {
		alone, other = nil, nil
		for _, n := range c.Running() {
			if n.Parts().Coordinator.Status().Writes == writes && alone == nil {
				alone = n
			} else {
				other = n
			}
		}
		if alone == nil {
			return errors.New("none")
		}
		return nil
	})
	alice, bob, api := c.Dial("alice", other), c.Dial("bob/sdk", alone), c.API(alone)
	syncing := c.RawLoginFrame(alone, &wire.Frame{Type: wire.TypeLogin, Client: "bob/raw", Instance: 1, Attempt: 1, Version: wire.ProtocolVersion, Keep: 1})
	syncing.Want(wire.TypeWelcome)
	if texts, errs := served(c, bob, api); texts != "secretsecret" {
		t.Fatalf("before the cut: %q, %v", texts, errs)
	}

	cut[alone.Name()].Store(true)
	c.Until("the recall", func() error { return alice.Recall(c.Ctx, client.ToClient("bob"), seq) })
	if result, before := syncing.Ask(wire.Frame{Type: wire.TypeSync, ID: 1}); result.Code != wire.Unavailable || len(before) > 0 {
		t.Errorf("the sync is answered %v, after %d frames", result.Code, len(before))
	}
	texts, errs := served(c, bob, api)
	for _, err := range errs {
		if texts != "" || err == nil || !strings.Contains(err.Error(), "cannot read the current state") {
			t.Errorf("the node serves %q: %v", texts, err)
		}
	}

	// Older SDKs ignore the result of a sync. So the node continues by itself.
	cut[alone.Name()].Store(false)
	syncing.Want(wire.TypeHead)
	if f := syncing.Want(wire.TypeDeliver); f.Code != wire.Gone || len(f.Payload) > 0 {
		t.Errorf("after the cut: %+v", f)
	}
}

// TestDevicesLearnOfRemovals: a device has texts, and is away while they go.
func TestDevicesLearnOfRemovals(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", store)
		api, toBob := c.API(n), client.ToClient("bob")
		alice, carol, dave := c.Dial("alice", n), c.Dial("carol", n), c.Dial("dave", n)
		away, here := dialPhone(c, "bob/away", 0, 0, n), dialPhone(c, "bob/here", 0, 0, n)
		recalled := alice.Stores(toBob, "recalled").Seq
		carol.Stores(toBob, "of a deleted user")
		expired := dave.Stores(client.ToClient("bob"), "recalled, then deleted by a rule").Seq
		for _, p := range []*phone{away, here} {
			p.learns("[recalled]", "[of a deleted user]", "[recalled, then deleted by a rule]")
		}
		away.HangUp()

		c.Must(alice.Recall(c.Ctx, toBob, recalled), dave.Recall(c.Ctx, toBob, expired))
		dave.Stores(toBob, strings.Repeat("x", 60))
		dave.Stores(toBob, strings.Repeat("y", 60))
		alice.Stores(toBob, "beyond the limit")
		alice.Stores(toBob, "within the limit")
		_, err := api.ForgetUser(c.Ctx, wire.ClientID{ID: "carol"})
		c.Must(err, n.Parts().SetStoreRule(c.Ctx, admin.StoreRule{Bytes: 100}))
		long := func(s string) string { return "[" + strings.Repeat(s, 60) + "]" }
		here.learns("recalled alice", "recalled dave", long("x"), long("y"), "[beyond the limit]", "[within the limit]", "erased carol", "deleted dave")

		since := away.at.Load()
		dialPhone(c, "bob/away", since, 1, n).learns("recalled alice", long("y"), "[within the limit]", "erased carol", "deleted dave")
		list, err := api.Conversations(c.Ctx, wire.ClientID{ID: "bob"}, since)
		c.Must(err)
		for _, v := range list.Conversations {
			if v.Erased != (v.With == "carol") || (v.Deleted == 0) != (v.With == "alice") {
				t.Errorf("over HTTP: %+v", v)
			}
		}
		if len(list.Conversations) != 3 {
			t.Errorf("over HTTP: %+v", list)
		}
	})
}

// TestDeletedUserHasNoName: neither lists nor groups name the user, until somebody writes anew.
func TestDeletedUserHasNoName(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", store)
		api, team := c.API(n), client.ToGroup("team")
		bob, carol := c.Dial("bob", n), c.Dial("carol/phone", n)
		c.Must(bob.JoinForGood(c.Ctx, "team"), carol.JoinForGood(c.Ctx, "team"))
		c.Must(bob.MarkRead(c.Ctx, client.ToClient("carol"), carol.Stores(client.ToClient("bob"), "direct").Seq))
		own := carol.Stores(team, "in the team")
		c.Must(carol.MarkRead(c.Ctx, team, bob.Stores(team, "stays").Seq))
		_, err := api.ForgetUser(c.Ctx, wire.ClientID{ID: "carol"})
		c.Must(err)

		for user, want := range map[string]int{"bob": 1, "carol": 0} {
			list, err := api.Conversations(c.Ctx, wire.ClientID{ID: user}, 0)
			if err != nil || len(list.Conversations) != want {
				t.Errorf("the list of %s: %+v, %v", user, list, err)
			}
		}
		fresh := c.RawLoginFrame(n, &wire.Frame{Type: wire.TypeLogin, Client: "bob/new", Instance: 1, Attempt: 1, Version: wire.ProtocolVersion, Keep: 1})
		fresh.Want(wire.TypeWelcome)
		_, frames := fresh.Ask(wire.Frame{Type: wire.TypeSync, ID: 1})
		for _, f := range frames {
			if strings.Contains(f.To+f.From+f.Client, "carol") {
				t.Errorf("a new device gets %+v", f)
			}
		}
		if len(frames) != 4 { // the head, two messages and a recall
			t.Errorf("a new device gets %d frames", len(frames))
		}
		// The user's own device drops its texts, and gets no others.
		dialPhone(c, "carol/laptop", own.At, 0, n).learns("left team", "erased bob", "deleted team")

		bob.Stores(client.ToClient("carol"), "again")
		list, err := api.Conversations(c.Ctx, wire.ClientID{ID: "carol"}, 0)
		if err != nil || len(list.Conversations) != 1 || list.Conversations[0].Unread != 1 || list.Conversations[0].Seen != 0 {
			t.Errorf("after a new message: %+v, %v", list, err)
		}
	})
}

// TestAwayWhileUserLeft: the device gets all that was said in each membership, and nothing else.
func TestAwayWhileUserLeft(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", store)
		api, team := c.API(n), client.ToGroup("team")
		alice, laptop := c.Dial("alice", n), c.Dial("bob/laptop", n)
		c.Must(laptop.JoinForGood(c.Ctx, "team"))
		first := alice.Stores(team, "first")
		alice.Stores(team, "one")
		two := alice.Stores(team, "two")
		c.Must(laptop.LeaveForGood(c.Ctx, "team"))
		alice.Stores(team, "between")
		c.Must(api.AddMember(c.Ctx, "team", wire.ClientID{ID: "bob"}))
		alice.Stores(team, "three")
		c.Must(api.RemoveMember(c.Ctx, "team", wire.ClientID{ID: "bob"}))
		outside := alice.Stores(team, "after")
		c.Must(alice.Recall(c.Ctx, team, first.Seq))

		back := dialPhone(c, "bob/phone", first.At, 1, n)
		back.learns("[one]", "[two]", "left team", "[three]", "left team", "recalled team")
		c.Must(alice.Recall(c.Ctx, team, outside.Seq))
		alice.Stores(client.ToClient("bob"), "direct")
		back.learns("[direct]")

		var texts []string
		for q := (admin.MessageQuery{Former: true, Forward: true, After: first.Seq}); ; {
			page, err := api.Messages(c.Ctx, admin.ConversationRef{User: "bob", Kind: wire.ToGroup, With: "team"}, q)
			c.Must(err)
			if len(page.Messages) == 0 {
				break
			}
			for _, m := range page.Messages {
				texts, q.After = append(texts, *m.Payload), m.Seq
			}
		}
		if got := strings.Join(texts, " "); got != "one two three" {
			t.Errorf("over HTTP: %s", got)
		}

		// The device still has texts of the group, so it learns of their recall.
		c.Must(alice.Recall(c.Ctx, team, two.Seq))
		back.learns("recalled team")
	})
}

// TestSlowDeviceGetsNoRecalledText: the text waits at the node, behind more than the device has read.
func TestSlowDeviceGetsNoRecalledText(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", store, testcluster.KeepLease)
		alice, bob, toBob := c.Dial("alice", n), c.Reads("bob", 0, n), client.ToClient("bob")
		alice.Stores(toBob, "first")
		bob.Gets("alice:first")
		const large = 30 // more than all queues and buffers between them hold
		for range large {
			alice.Stores(toBob, strings.Repeat("x", 900<<10))
		}
		c.Must(alice.Recall(c.Ctx, toBob, alice.Stores(toBob, "secret").Seq))
		for range large {
			bob.Receives()
		}
		if m := bob.Receives(); !m.Recalled || len(m.Payload) > 0 {
			t.Errorf("bob gets %q", m.Payload)
		}
	})
}
