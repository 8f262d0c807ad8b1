package storetest

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/testdata/kit/tier"
)

// feedHas reads the feed to its end in pages of two, and returns the position there.
func feedHas(c *testcluster.Cluster, api *admin.Client, q admin.ChangeQuery, want ...string) uint64 {
	c.T.Helper()
	var got []string
	for more := true; more; {
		q.Limit = 2
		var page admin.ChangePage
		c.Until("a page", func() (err error) {
			page, err = api.Changes(c.Ctx, q)
			return err
		})
		for _, change := range page.Changes {
			got = append(got, changeText(&change))
		}
		q.Since, more = page.Next, page.More
	}
	if !slices.Equal(got, want) {
		c.T.Fatalf("the feed has %q, want %q", got, want)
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
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", store, testcluster.KeepLease)
		api, bob := c.API(n), client.ToClient("bob")
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		feedHas(c, api, admin.ChangeQuery{})
		alice := c.Dial("alice", n)
		oops := alice.Stores(bob, "oops")
		_, err := api.Send(c.Ctx, admin.SendRequest{Tenant: "acme", From: "shop", To: "eve", Payload: new("sale"), Keep: true, TimeoutMS: 50_000})
		must(err)
		must(alice.JoinForGood(c.Ctx, "lobby"))
		alice.Stores(client.ToGroup("lobby"), "hello")
		must(alice.Recall(c.Ctx, bob, oops.Seq))
		end := feedHas(c, api, admin.ChangeQuery{},
			"message alice>bob", "message shop>eve sale", "join alice>lobby", "message alice>lobby hello", "recall alice>bob")
		feedHas(c, api, admin.ChangeQuery{Tenant: new("acme")}, "message shop>eve sale")
		feedHas(c, api, admin.ChangeQuery{Tenant: new(""), Since: oops.At}, "join alice>lobby", "message alice>lobby hello", "recall alice>bob")
		if page, err := api.Changes(c.Ctx, admin.ChangeQuery{Now: true}); err != nil || page.Next != end {
			t.Errorf("now is %d, want %d: %v", page.Next, end, err)
		}

		waited := make(chan admin.ChangePage, 1)
		go func() {
			page, _ := api.Changes(c.Ctx, admin.ChangeQuery{Since: end, Wait: time.Minute})
			waited <- page
		}()
		sent := alice.Stores(bob, "secret")
		if page := <-waited; len(page.Changes) != 1 || page.Changes[0].ID != sent.ID.String() || page.Changes[0].Seq != sent.Seq {
			t.Errorf("the request that waited got %+v", page)
		}

		_, err = api.ForgetUser(c.Ctx, wire.ClientID{ID: "bob"})
		must(err)
		end = feedHas(c, api, admin.ChangeQuery{Since: end}, "erase bob>alice")

		for _, void := range []uint64{7, end + 1000} {
			_, err = api.Changes(c.Ctx, admin.ChangeQuery{Since: void})
			must(hasStatus(err, admin.StatusPositionVoid))
		}
		c.Until("retention passes the first position", func() error {
			must(api.SetStoreRule(c.Ctx, admin.StoreRule{AgeSeconds: 1})) // each rule makes the writer look
			_, err = api.Changes(c.Ctx, admin.ChangeQuery{Since: oops.At})
			return hasStatus(err, admin.StatusPositionExpired)
		})
		_, err = api.Changes(c.Ctx, admin.ChangeQuery{})
		must(err)
	})
}

// TestChangesAfterFailover: the writer stops while the back end is down. The feed and the webhook
// continue where they were.
func TestChangesAfterFailover(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		hook, events := newPickyHook(c, webhook.Change)
		hook.accept(true)
		n1, n2, n3 := c.Three(store, events)
		api, alice, bob := c.API(n1, n2, n3), c.Dial("alice", n1, n2, n3), client.ToClient("bob")
		want := []string{"message alice>bob one", "message alice>bob two", "message alice>bob three"}
		alice.Stores(bob, "one")
		hook.has(c, &hook.accepted, webhook.Change, want[0])
		position := feedHas(c, api, admin.ChangeQuery{}, want[0])
		hook.accept(false)
		alice.Stores(bob, "two")
		c.Until("the writer stops", func() error {
			for _, n := range c.Running() {
				if n.Parts().Coordinator.FeedLag() == 1 {
					c.Stop(n)
					return nil
				}
			}
			return errors.New("no node has a change to post")
		})
		alice.Stores(bob, "three")
		hook.accept(true)
		hook.has(c, &hook.accepted, webhook.Change, want...)
		feedHas(c, api, admin.ChangeQuery{Since: position}, want[1:]...)
	})
}
