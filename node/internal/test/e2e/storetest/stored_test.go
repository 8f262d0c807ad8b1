package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/store"
	"imroute/node/internal/store/postgres"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

func TestStoredMessages(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice := c.Reads("alice/phone", 0, n1)
		r := alice.Stores(client.ToClient("bob"), "one")
		if r.Seq != 1 {
			t.Errorf("the first message has number %d", r.Seq)
		}
		alice.Stores(client.ToClient("bob"), "two")

		// Bob was away. Both of his devices get everything, and then what is new.
		phone, laptop := c.Reads("bob/phone", 0, n2), c.Reads("bob/laptop", 0, n3)
		for _, b := range []*testcluster.Reader{phone, laptop} {
			b.Gets("alice/phone:one", "alice/phone:two")
			if got := b.Change(); got != "alice last 2 read 0 seen 0 unread 2" {
				t.Errorf("%s: %s", b.ID(), got)
			}
		}
		alice.Stores(client.ToClient("bob"), "three")
		phone.Gets("alice/phone:three")
		last := laptop.Gets("alice/phone:three")

		// His other device and alice see that he has read, and what he writes.
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		if err := phone.MarkRead(ctx, client.ToClient("alice"), last.Seq); err != nil {
			t.Error(err)
		}
		if got := laptop.News(); got != "alice: bob/phone read 3" {
			t.Errorf("the laptop hears %s", got)
		}
		if got := alice.News(); got != "bob: bob/phone read 3" {
			t.Errorf("alice hears %s", got)
		}
		phone.Stores(client.ToClient("alice"), "four")
		laptop.Gets("bob/phone:four")
		alice.Gets("bob/phone:four")

		// A recalled message leaves its number.
		if err := alice.Recall(ctx, client.ToClient("bob"), 1); err != nil {
			t.Error(err)
		}
		if got := phone.News(); got != "alice: alice/phone recalled 1" {
			t.Errorf("the phone hears %s", got)
		}
		all, err := phone.History(ctx, client.ToClient("alice"), client.Page{})
		var texts []string
		for _, m := range all {
			texts = append(texts, fmt.Sprintf("%d %q %t", m.Seq, m.Payload, m.Recalled))
		}
		if got := strings.Join(texts, ", "); err != nil || got != "1 \"\" true, 2 \"two\" false, 3 \"three\" false, 4 \"four\" false" {
			t.Errorf("history: %s, %v", got, err)
		}

		// A device that comes back gets only what it missed.
		laptop.HangUp()
		alice.Stores(client.ToClient("bob"), "five")
		back := c.Reads("bob/laptop", last.At, n1)
		back.Gets("bob/phone:four", "alice/phone:five")
	})
}

// TestStoredWhileNodesRestart: every node is stopped in turn while people talk. Nothing is lost,
// doubled or out of order, at any device.
func TestStoredWhileNodesRestart(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		nodes := []*node.Node{n1, n2, n3}
		const messages = 60
		c.Dial("alice", n1).Stores(client.ToClient("carol"), "before")
		bob := []*testcluster.Reader{c.Reads("bob/a", 0, nodes...), c.Reads("bob/b", 0, n2, n3, n1), c.Reads("bob/c", 0, n3, n1, n2)}
		var wg sync.WaitGroup
		for i := range 3 {
			from := c.Dial(fmt.Sprintf("s%d", i), nodes[i], nodes[(i+1)%3], nodes[(i+2)%3])
			wg.Go(func() {
				for k := range messages {
					from.Stores(client.ToClient("bob"), fmt.Sprint(k))
				}
			})
		}
		for i, n := range nodes {
			cfg := c.Config(n.Name())
			cfg.Mesh.Bind, cfg.ClientTCP.Bind = n.Addrs().Mesh, n.Addrs().ClientTCP
			c.Stop(n)
			again, err := c.Open(cfg)
			if err != nil {
				t.Fatal(err)
			}
			c.Until(n.Name()+" answers", func() error { // but not before it knows anything
				got, err := again.Parts().Conversations(c.Ctx, wire.ClientID{ID: "carol"}, 0)
				if err == nil && len(got.Conversations) == 0 {
					t.Errorf("%s says that carol has no conversations", n.Name())
				}
				return err
			})
			c.AwaitReady(again)
			nodes[i] = again
		}
		wg.Wait()
		late := c.Reads("bob/late", 0, nodes...)
		var first []string
		for _, b := range append(bob, late) {
			var got []string
			next, at := map[string]int{}, uint64(0)
			for range 3 * messages {
				m := b.Receives()
				if fmt.Sprint(next[m.From]) != string(m.Payload) || m.At <= at || m.Seq != uint64(next[m.From]+1) {
					t.Fatalf("%s got message %d %s of %s at %d, want %d", b.ID(), m.Seq, m.Payload, m.From, m.At, next[m.From])
				}
				next[m.From]++
				at = m.At
				got = append(got, fmt.Sprint(m.From, m.Seq, m.At))
			}
			if first == nil {
				first = got
			} else if !slices.Equal(first, got) {
				t.Errorf("%s got another order", b.ID())
			}
		}
	})
}

// TestStoredRightAfterLogin: a follower welcomes a client before its own table has the route.
func TestStoredRightAfterLogin(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice := c.Dial("alice", n1)
		for i, n := range []*node.Node{n1, n2, n3, n1, n2, n3} {
			id := fmt.Sprint("bob", i)
			bob := c.Dial(id, n)
			alice.Stores(client.ToClient(id), "welcome")
			bob.Receives()
		}
	})
}

// TestPhonesAreWoken: the back end hears of every message to somebody who is away, also when it was
// down meanwhile and the writer has changed.
func TestPhonesAreWoken(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		hook := c.NewHook()
		n1, n2, n3 := c.Three(func(cfg *node.Config) {
			cfg.Webhook = node.Webhook{URL: hook.URL, Secret: testcluster.HookSecret, Events: []string{webhook.Kept}}
		})
		alice := c.Dial("alice", n1, n2, n3)
		woken := func(seq uint64, text string, unread int) {
			t.Helper()
			c.Until("a push for "+text, func() error {
				got := hook.Find(func(e webhook.Event) bool { return e.Client == "bob" && e.Seq == seq })
				if len(got) == 0 {
					return errors.New("nothing yet")
				}
				if e := got[len(got)-1]; e.Text != text || e.From != "alice" || e.Unread < unread {
					t.Fatalf("%+v", e)
				}
				return nil
			})
		}
		alice.Stores(client.ToClient("bob"), "one")
		woken(1, "one", 1)

		hook.Down.Lock()
		alice.Stores(client.ToClient("bob"), "two")
		for _, n := range []*node.Node{n1, n2, n3} {
			if n.Parts().Coordinator.Status().Writes {
				c.Stop(n)
				break
			}
		}
		alice.Stores(client.ToClient("bob"), "three")
		hook.Down.Unlock()
		woken(2, "two", 2)
		woken(3, "three", 3)

		// Bob's connection breaks right after a message was written to it.
		up := n1
		if alice.State().Node != n1.Name() {
			up = n2
		}
		bob := c.RawLogin(up, "bob", 1, 1)
		bob.Want(wire.TypeWelcome)
		c.Until("all nodes see bob", func() error {
			for _, n := range c.Running() {
				if _, ok := n.Parts().Table.Lookup(wire.ClientID{ID: "bob"}); !ok {
					return errors.New(n.Name() + " does not")
				}
			}
			return nil
		})
		alice.Stores(client.ToClient("bob"), "four")
		bob.Want(wire.TypeDeliver)
		if len(hook.Find(func(e webhook.Event) bool { return e.Seq == 4 })) != 0 {
			t.Error("a push for somebody who is there")
		}
		_ = bob.Conn.Close()
		woken(4, "four", 4)
	})
}

// TestPhoneIsWokenAfterRestart: a message is written to a connection that nobody reads. Then the
// whole cluster ends, before it can notice that.
func TestPhoneIsWokenAfterRestart(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		hook := c.NewHook()
		hooked := func(cfg *node.Config) {
			cfg.Webhook = node.Webhook{URL: hook.URL, Secret: testcluster.HookSecret, Events: []string{webhook.Kept}}
		}
		n := c.Found("n1", hooked)
		alice, bob := c.Dial("alice", n), c.RawLogin(n, "bob", 1, 1)
		bob.Want(wire.TypeWelcome)
		alice.Stores(client.ToClient("bob"), "into the void")
		for _, away := range []string{"carol", "dave"} { // the writer gets past bob's message
			alice.Stores(client.ToClient(away), "later")
			hook.Has(c, webhook.Kept, away, "n1")
		}
		c.Stop(n)
		cfg := c.Config("n1")
		n = c.StartNode(cfg) // the operator forgets the webhook once
		c.Dial("eve", n).Stores(client.ToClient("carol"), "meanwhile")
		c.Stop(n)
		hooked(&cfg)
		c.StartNode(cfg)
		hook.Has(c, webhook.Kept, "bob", "n1")
	})
}

// TestWrongStore: a node that is restarted for the other store says so, and stores nothing there.
func TestWrongStore(t *testing.T) {
	c := testcluster.Parallel(t)
	db := pgrig.Start(t)
	for i, s := range []struct{ first, then, want string }{{"", db.URL("imroute"), "without --store"}, {db.URL("imroute"), "", "with --store"}} {
		n := c.Found(fmt.Sprint("n", i), func(cfg *node.Config) { cfg.Store = s.first })
		c.Dial("alice", n).Stores(client.ToClient("bob"), "one")
		if s.first != "" {
			db.Stop()
			c.AwaitProblem(n, "the database for stored conversations")
		}
		c.Stop(n)
		cfg := c.Config(n.Name())
		cfg.Store = s.then
		n = c.StartNode(cfg)
		_, err := c.Dial("carol", n).SendTo(c.Ctx, client.ToClient("bob"), []byte("two"), client.Keep())
		if err == nil || !strings.Contains(err.Error(), s.want) {
			t.Errorf("the sender hears %v, want %q", err, s.want)
		}
		c.AwaitProblem(n, s.want)
	}
}

// TestDatabaseOfOthers: a cluster says why it cannot write to a database that another one has used.
func TestDatabaseOfOthers(t *testing.T) {
	c, url := testcluster.Parallel(t), pgrig.Start(t).URL("imroute")
	db, err := pgx.Connect(c.Ctx, url)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(c.Ctx)
	other, err := postgres.Open(c.Ctx, url, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := other.Lead(c.Ctx, 1000); err != nil {
		t.Fatal(err)
	}
	n := c.Found("n1", func(cfg *node.Config) { cfg.Store = url })
	const advice = "update imroute.progress set term = 0"
	c.AwaitProblem(n, advice)
	if _, err := db.Exec(c.Ctx, advice); err != nil {
		t.Fatal(err)
	}
	alice := c.Dial("alice", n)
	alice.Stores(client.ToClient("bob"), "one")

	// The other cluster takes the database while this one writes.
	if err := other.Lead(c.Ctx, 1000); err != nil {
		t.Fatal(err)
	}
	if r, _ := alice.Send(c.Ctx, "bob", nil, client.Keep(), client.WithTimeout(time.Second)); r.Code == wire.Stored {
		t.Error("two clusters write")
	}
	c.AwaitProblem(n, advice)
}

// TestStoredInDatabase: the same in PostgreSQL, also after the writer has changed.
func TestStoredInDatabase(t *testing.T) {
	url := pgrig.Start(t).URL("imroute")
	c := testcluster.Parallel(t)
	n1, n2, n3 := c.Three(func(cfg *node.Config) { cfg.Store = url })
	alice := c.Reads("alice", 0, n1, n2, n3)
	alice.Stores(client.ToClient("bob"), "one")
	bob := c.Reads("bob", 0, n2, n3, n1)
	bob.Gets("alice:one")
	c.Stop(c.Leader(n1, n2, n3))
	alice.Stores(client.ToClient("bob"), "two")
	last := bob.Gets("alice:two")
	if last.Seq != 2 {
		t.Errorf("the second message has number %d", last.Seq)
	}

	page, err := bob.History(c.Ctx, client.ToClient("alice"), client.Page{Forward: true, Limit: 1})
	if err != nil || len(page) != 1 || page[0].Seq != 1 {
		t.Errorf("the first page is %+v, %v", page, err)
	}

	// A backup leaves the conversations to the database. A new cluster goes on with both.
	at := c.Running()[0]
	b := c.Backup(at)
	if st, err := at.Parts().StoreStatus(c.Ctx); err != nil || !st.Database || bytes.Contains(b, []byte("one")) {
		t.Errorf("%+v, %v; a backup of %d bytes", st, err, len(b))
	}
	alice.HangUp()
	bob.HangUp()
	c.StopAll()
	fresh := c.Found("fresh", func(cfg *node.Config) { cfg.Store = url })
	if err := fresh.Parts().Restore(c.Ctx, bytes.NewReader(b), false); err != nil {
		t.Fatal(err)
	}
	bob = c.Reads("bob", last.At, fresh)
	c.Reads("alice", last.At, fresh).Stores(client.ToClient("bob"), "three")
	bob.Gets("alice:three")
}

// TestSlowReader: a client that does not read for a while falls far behind, and still gets every
// message in order.
func TestSlowReader(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		alice := c.Dial("alice", n1)
		bob := c.Reads("bob", 0, n1)
		alice.Stores(client.ToClient("bob"), "first")
		bob.Gets("alice:first")
		if err := alice.JoinForGood(c.Ctx, "team"); err != nil {
			t.Fatal(err)
		}
		other := c.Dial("bob/other", n1)
		if err := other.JoinForGood(c.Ctx, "team"); err != nil {
			t.Fatal(err)
		}
		other.HangUp()
		alice.Stores(client.ToGroup("team"), "to the team")
		bob.Gets("alice:to the team")
		for bob.Change() != "team last 0 read 0 seen 0 unread 0" {
		}
		const writers, each = 20, 10 // more than all queues and buffers up to bob hold
		var wg sync.WaitGroup
		for range writers {
			wg.Go(func() {
				for range each {
					alice.Stores(client.ToClient("bob"), strings.Repeat("x", 100<<10))
				}
			})
		}
		wg.Wait()
		if err := c.Dial("bob/other", n1).LeaveForGood(c.Ctx, "team"); err != nil {
			t.Fatal(err)
		}
		alice.Stores(client.ToGroup("team"), "bob has left")
		for seq := uint64(2); seq < writers*each+2; seq++ {
			if m := bob.Receives(); m.Seq != seq {
				t.Fatalf("message %d comes behind %d", m.Seq, seq-1)
			}
		}
		for bob.Change() != "left team" {
		}
		alice.Stores(client.ToClient("bob"), "last")
		bob.Gets("alice:last")
	})
}

// TestLongAnswers: a node that does not write gets answers with more entries than strangers may
// send in a list.
func TestLongAnswers(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		c.Three()
		const many = 1100
		var ops []store.Op
		for i := range many {
			ops = append(ops, store.Op{Kind: store.Send, From: fmt.Sprint("u", i), To: store.Address{Name: "bob"}, Sender: uint64(i + 1), ID: 1})
		}
		if _, err := c.Running()[0].Parts().Coordinator.DoAll(c.Ctx, patience, ops...); err != nil {
			t.Fatal(err)
		}
		for _, n := range c.Running() {
			if l, err := n.Parts().Conversations(c.Ctx, wire.ClientID{ID: "bob"}, 0); err != nil || len(l.Conversations) != many {
				t.Errorf("%s: %d conversations, %v", n.Name(), len(l.Conversations), err)
			}
		}
	})
}

// TestStoredAndForbidden: a device whose login may not join a group reads nothing of it, even if
// its user is a member.
func TestStoredAndForbidden(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		backend := c.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if raw, _ := io.ReadAll(r.Body); bytes.Contains(raw, []byte("bob/guest")) {
				_, _ = io.WriteString(w, `{"join":["group:lobby"]}`)
				return
			}
			_, _ = io.WriteString(w, `{}`)
		}))
		n := c.Found("n1", func(cfg *node.Config) { cfg.Webhook.LoginURL, cfg.Webhook.Secret = backend, testcluster.HookSecret })
		bob := c.Dial("bob/phone", n)
		for _, group := range []string{"lobby", "board"} {
			if err := bob.JoinForGood(c.Ctx, group); err != nil {
				t.Fatal(err)
			}
		}
		alice := c.Dial("alice", n)
		alice.Stores(client.ToGroup("board"), "a secret")
		alice.Stores(client.ToGroup("lobby"), "hello")
		guest := c.Reads("bob/guest", 0, n)
		guest.Gets("alice:hello")
		alice.Stores(client.ToGroup("board"), "another secret")
		alice.Stores(client.ToGroup("lobby"), "bye")
		guest.Gets("alice:bye")
		_, err := guest.History(c.Ctx, client.ToGroup("board"), client.Page{})
		if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.Forbidden {
			t.Errorf("the guest reads the board: %v", err)
		}
		secret := client.PassOn(client.Ref{Kind: wire.ToGroup, To: "board", Seq: 1})
		if r, _ := guest.Send(c.Ctx, "bob", nil, client.Keep(), secret); r.Code != wire.Forbidden {
			t.Errorf("the guest forwards a message of the board to itself: %s", r.Code)
		}
		bob.Stores(client.ToClient("alice"), "look", secret)
		if all, err := guest.History(c.Ctx, client.ToGroup("lobby"), client.Page{}); err != nil || len(all) != 2 {
			t.Errorf("the guest reads %d messages of the lobby: %v", len(all), err)
		}
	})
}

// TestJoinedWhileBehind: a user joins a group on one device while another one does not read. That
// one gets the group's messages, too.
func TestJoinedWhileBehind(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		alice := c.Dial("alice", n1)
		laptop := c.Reads("bob/laptop", 0, n1)
		alice.Stores(client.ToClient("bob"), "first")
		laptop.Gets("alice:first")
		const large = 30 // more than all queues and buffers between them hold
		for range large {
			alice.Stores(client.ToClient("bob"), strings.Repeat("x", 900<<10))
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		if err := c.Dial("bob/phone", n1).JoinForGood(ctx, "lobby"); err != nil {
			t.Fatal(err)
		}
		alice.Stores(client.ToGroup("lobby"), "welcome")
		for range large {
			laptop.Receives()
		}
		laptop.Gets("alice:welcome")
	})
}

// TestFirstStoredMessage: the first message founds the store. A client of another node gets it,
// even if it never asks for what it missed.
func TestFirstStoredMessage(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice, bob := c.Dial("alice", n1), []*testcluster.User{c.Dial("bob/phone", n2), c.Dial("bob/laptop", n3)}
		alice.Stores(client.ToClient("bob"), "hi")
		for _, u := range bob {
			if m := u.Receives(); string(m.Payload) != "hi" {
				t.Errorf("%s got %q", u.ID(), m.Payload)
			}
		}
	})
}

// TestKeepOnce: a message with a key is stored once, also if a restarted program repeats it.
func TestKeepOnce(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		bob, alice := client.ToClient("bob"), c.Dial("alice", n)
		alice.Stores(bob, "one", client.KeepOnce("order-1"))
		alice.Stores(bob, "two", client.KeepOnce("order-2"))
		alice.HangUp()
		alice = c.Dial("alice", n)
		alice.Stores(bob, "three")
		if r := alice.Stores(bob, "one", client.KeepOnce("order-1")); r.Seq != 1 {
			t.Errorf("the repeated message has number %d", r.Seq)
		}
		c.Dial("carol", n).Stores(bob, "keys belong to their client", client.KeepOnce("order-1"))
		c.Reads("bob", 0, n).Gets("alice:one", "alice:two", "alice:three", "carol:keys belong to their client")
	})
}
