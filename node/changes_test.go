package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/webhook"
)

func feedClient(t *testing.T, nodes ...*Node) *admin.Client {
	cfg := admin.ClientConfig{Timeout: patience}
	for _, n := range nodes {
		cfg.Addrs = append(cfg.Addrs, n.Addrs().Admin)
	}
	api, err := admin.NewClient(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { api.Close() })
	return api
}

// feedHas reads the feed to its end in pages of two, and returns the position there.
func (c *cluster) feedHas(api *admin.Client, q admin.ChangeQuery, want ...string) uint64 {
	c.t.Helper()
	var got []string
	for more := true; more; {
		q.Limit = 2
		var page admin.ChangePage
		c.until("a page", func() (err error) {
			page, err = api.Changes(c.ctx, q)
			return err
		})
		for _, change := range page.Changes {
			got = append(got, changeText(&change))
		}
		q.Since, more = page.Next, page.More
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("the feed has %q, want %q", got, want)
	}
	return q.Since
}

func hasStatus(err error, want admin.Status) error {
	if e, ok := errors.AsType[*admin.Error](err); !ok || e.Status != want {
		return fmt.Errorf("got %v, want %s", err, want)
	}
	return nil
}

func TestChangeFeed(t *testing.T) {
	eachStore(t, func(t *testing.T, store func(*Config)) {
		c := newCluster(t)
		n := c.found("n1", store, keepLease)
		api, bob := feedClient(t, n), client.ToClient("bob")
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		c.feedHas(api, admin.ChangeQuery{})
		alice := c.dial("alice", n)
		oops := alice.kept(bob, "oops")
		_, err := api.Send(c.ctx, admin.SendRequest{Tenant: "acme", From: "shop", To: "eve", Payload: new("sale"), Keep: true, TimeoutMS: 50_000})
		must(err)
		must(alice.JoinForGood(c.ctx, "lobby"))
		alice.kept(client.ToGroup("lobby"), "hello")
		must(alice.Recall(c.ctx, bob, oops.Seq))
		end := c.feedHas(api, admin.ChangeQuery{},
			"message alice>bob", "message shop>eve sale", "join alice>lobby", "message alice>lobby hello", "recall alice>bob")
		c.feedHas(api, admin.ChangeQuery{Tenant: new("acme")}, "message shop>eve sale")
		c.feedHas(api, admin.ChangeQuery{Tenant: new(""), Since: oops.At}, "join alice>lobby", "message alice>lobby hello", "recall alice>bob")
		if page, err := api.Changes(c.ctx, admin.ChangeQuery{Now: true}); err != nil || page.Next != end {
			t.Errorf("now is %d, want %d: %v", page.Next, end, err)
		}

		waited := make(chan admin.ChangePage, 1)
		go func() {
			page, _ := api.Changes(c.ctx, admin.ChangeQuery{Since: end, Wait: time.Minute})
			waited <- page
		}()
		sent := alice.kept(bob, "secret")
		if page := <-waited; len(page.Changes) != 1 || page.Changes[0].ID != sent.ID.String() || page.Changes[0].Seq != sent.Seq {
			t.Errorf("the request that waited got %+v", page)
		}

		_, err = api.ForgetUser(c.ctx, wire.ClientID{ID: "bob"})
		must(err)
		end = c.feedHas(api, admin.ChangeQuery{Since: end}, "erase bob>alice")

		for _, void := range []uint64{7, end + 1000} {
			_, err = api.Changes(c.ctx, admin.ChangeQuery{Since: void})
			must(hasStatus(err, admin.StatusPositionVoid))
		}
		c.until("retention passes the first position", func() error {
			must(api.SetStoreRule(c.ctx, admin.StoreRule{AgeSeconds: 1})) // each rule makes the writer look
			_, err = api.Changes(c.ctx, admin.ChangeQuery{Since: oops.At})
			return hasStatus(err, admin.StatusPositionExpired)
		})
		_, err = api.Changes(c.ctx, admin.ChangeQuery{})
		must(err)
	})
}

// TestChangesAfterFailover: the writer stops while the back end is down. The feed and the webhook
// continue where they were.
func TestChangesAfterFailover(t *testing.T) {
	long(t)
	eachStore(t, func(t *testing.T, store func(*Config)) {
		c := newCluster(t)
		hook, events := newPickyHook(t, webhook.Change)
		hook.accept(true)
		n1, n2, n3 := c.three(store, events)
		api, alice, bob := feedClient(t, n1, n2, n3), c.dial("alice", n1, n2, n3), client.ToClient("bob")
		want := []string{"message alice>bob one", "message alice>bob two", "message alice>bob three"}
		alice.kept(bob, "one")
		hook.has(c, &hook.accepted, webhook.Change, want[0])
		position := c.feedHas(api, admin.ChangeQuery{}, want[0])
		hook.accept(false)
		alice.kept(bob, "two")
		c.until("the writer stops", func() error {
			for _, n := range c.nodes() {
				if n.keep.FeedLag() == 1 {
					c.stop(n)
					return nil
				}
			}
			return errors.New("no node has a change to post")
		})
		alice.kept(bob, "three")
		hook.accept(true)
		hook.has(c, &hook.accepted, webhook.Change, want...)
		c.feedHas(api, admin.ChangeQuery{Since: position}, want[1:]...)
	})
}
