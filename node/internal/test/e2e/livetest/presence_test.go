package livetest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// E4: a watcher hears when others come and go, whichever nodes they are on.
func TestPresence(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		bob := c.Dial("bob", n2)
		alice := c.Dial("alice", n1)
		started := time.Now()
		w := alice.Watches("bob", "carol", "dave")
		w.SeesOnline("bob", "n2")
		w.SeesOffline("carol")
		w.SeesOffline("dave")
		var we *wire.Error
		if err := <-alice.Watches().Result; !errors.As(err, &we) || we.Code != wire.Refused {
			t.Errorf("friends without a friend source: %v", err)
		}
		w.Mu.Lock()
		if p := w.Last["bob"]; p.Since.IsZero() || p.Since.After(started.Add(time.Second)) || started.Sub(p.Since) > time.Minute {
			t.Errorf("bob since %v, now %v", p.Since, started)
		}
		w.Mu.Unlock()

		t.Log("coming and going")
		carol := c.Dial("carol", n3)
		w.SeesOnline("carol", "n3")
		carol.HangUp()
		w.SeesOffline("carol")

		t.Log("a takeover is an online state with a higher epoch")
		before := w.Epoch("bob")
		c.Dial("bob", n3)
		w.SeesOnline("bob", "n3")
		if got := w.Epoch("bob"); got <= before {
			t.Errorf("epoch %d after %d", got, before)
		}
		awaitClosed(bob, wire.Replaced)

		t.Log("a user is online if any device is")
		phone, web := c.Dial("dave/phone", n1), c.Dial("dave/web", n2)
		w.SeesOnline("dave", "n2")
		web.HangUp()
		w.SeesOnline("dave", "n1")
		phone.HangUp()
		w.SeesOffline("dave")

		t.Log("a second watch of the same ids gets their present states, and survives the end of the first")
		v := alice.Watches("bob", "carol")
		v.SeesOnline("bob", "n3")
		v.SeesOffline("carol")
		v.Stop()
		if err := <-v.Result; !errors.Is(err, context.Canceled) {
			t.Errorf("the second watch ended with %v", err)
		}
		c.Dial("carol", n1)
		w.SeesOnline("carol", "n1")

		t.Log("a watcher that moves to another node continues to watch")
		cfg, mover := testcluster.DialConfig("mover", n2, n3)
		if err := c.TryDial(cfg, mover); err != nil {
			t.Fatal(err)
		}
		m := mover.Watches("bob", "eve")
		m.SeesOnline("bob", "n3")
		m.SeesOffline("eve")

		t.Log("when a node ends, all its clients go offline")
		var ids []string
		for i := range 40 {
			id := fmt.Sprintf("many-%d", i)
			ids = append(ids, id)
			cfg, u := testcluster.DialConfig(id, n2)
			cfg.DisableReconnect = true
			if err := c.TryDial(cfg, u); err != nil {
				t.Fatal(err)
			}
		}
		crowd := alice.Watches(ids...)
		for _, id := range ids {
			crowd.SeesOnline(id, "n2")
		}
		c.Stop(n2)
		for _, id := range ids {
			crowd.SeesOffline(id)
		}
		c.Until("the client has moved", func() error {
			if r, ok := n3.Parts().Table.Lookup(wire.ClientID{ID: "mover"}); !ok || r.Node == n2.ID() {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
		c.Dial("eve", n1)
		m.SeesOnline("eve", "n1")

		t.Log("watchers that have left leave nothing behind")
		for _, s := range []*testcluster.Sightings{w, crowd, m} {
			s.Stop()
			<-s.Result
		}
		c.Until("nobody is watched", func() error {
			if a, b := n1.Parts().Watches.Stats().Watched.Load(), n3.Parts().Watches.Stats().Watched.Load(); a != 0 || b != 0 {
				return fmt.Errorf("%d, %d", a, b)
			}
			return nil
		})

		t.Log("the count")
		counted := func(what string, clients, users uint32, on1, on3 admin.PresenceNode) {
			t.Helper()
			c.Until(what, func() error {
				got, err := n3.Parts().PresenceCount(c.Ctx, nil)
				if err != nil || len(got.Nodes) != 3 || got.Clients != clients || got.Users != users || got.Nodes[0] != on1 ||
					got.Nodes[1] != (admin.PresenceNode{Node: "n2"}) || got.Nodes[2] != on3 {
					return fmt.Errorf("%+v, %v", got, err)
				}
				return nil
			})
		}
		var had admin.PresenceCount
		c.Until("clients that left are no longer counted", func() (err error) {
			had, err = n3.Parts().PresenceCount(c.Ctx, nil)
			if err != nil || had.Clients != 5 || had.Users != 5 || len(had.Nodes) != 3 || had.Nodes[0].Users+had.Nodes[2].Users != 5 {
				return fmt.Errorf("%+v, %v", had, err)
			}
			return nil
		})
		at := func(old admin.PresenceNode, clients, users uint32) admin.PresenceNode {
			return admin.PresenceNode{Node: old.Node, Clients: old.Clients + clients, Users: old.Users + users}
		}
		c.Dial("frank/a", n1)
		c.Dial("frank/b", n1)
		counted("two devices on one node are one user", had.Clients+2, had.Users+1, at(had.Nodes[0], 2, 1), had.Nodes[2])
		away := c.Dial("frank/c", n3)
		counted("a third device on another node: still one user", had.Clients+3, had.Users+1, at(had.Nodes[0], 2, 1), at(had.Nodes[2], 1, 1))
		away.HangUp()
		counted("and gone again", had.Clients+2, had.Users+1, at(had.Nodes[0], 2, 1), had.Nodes[2])
		for tenant, want := range map[string]uint32{"": had.Clients + 2, "acme": 0} {
			got, err := n3.Parts().PresenceCount(c.Ctx, &tenant)
			if err != nil || got.Clients != want || len(got.Nodes) != 3 || got.Tenant == nil || *got.Tenant != tenant {
				t.Errorf("tenant %q: %+v, %v", tenant, got, err)
			}
		}
	})
}

// awaitClosed waits until the client's session has ended for good with this code.
func awaitClosed(u *testcluster.User, code wire.Code) {
	u.T.Helper()
	for {
		select {
		case s := <-u.States:
			if s.Kind == client.Closed && s.Code == code {
				return
			}
		case <-time.After(patience):
			u.T.Fatalf("%v did not end with %v", u.ID(), code)
		}
	}
}

// E4: a friend source of the program that embeds the node.
func TestFriends(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		source := func(_ context.Context, of wire.ClientID) ([]string, error) {
			switch of.ID {
			case "alice":
				return []string{"bob", "carol", "not*valid"}, nil
			case "hermit":
				return nil, nil
			}
			return nil, errors.New("no such person")
		}
		n := c.Found("n1", func(cfg *node.Config) { cfg.Friends = source })
		alice := c.Dial("alice", n)
		w := alice.Watches()
		w.SeesOffline("bob")
		w.SeesOffline("carol")
		bob := c.Dial("bob", n)
		w.SeesOnline("bob", "n1")
		bob.HangUp()
		w.SeesOffline("bob")

		t.Log("a friend that is also watched by name stays watched after the watch of the list ends")
		v := alice.Watches("bob")
		v.SeesOffline("bob")
		w.Stop()
		<-w.Result
		c.Dial("bob", n)
		v.SeesOnline("bob", "n1")

		c.Dial("hermit", n).Watches()
		var we *wire.Error
		if err := <-c.Dial("mallory", n).Watches().Result; !errors.As(err, &we) || we.Code != wire.Unavailable {
			t.Errorf("mallory: %v", err)
		}
	})
}
