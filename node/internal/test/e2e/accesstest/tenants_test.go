package accesstest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/api"
	"imroute/node/internal/gateway"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// TestTenantsNeverMeet has the same ids and groups in three tenants, one of them without a name. It
// tries every way in which a message could pass from one tenant to another.
func TestTenantsNeverMeet(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		tenants := []string{"", "acme", "beta"}
		us := map[string]map[string]*testcluster.User{} // by tenant and id
		for i, tenant := range tenants {
			us[tenant] = map[string]*testcluster.User{}
			for j, id := range []string{"alice", "bob", "eve/phone", "eve/web"} {
				cfg, u := testcluster.DialConfig(id, []*node.Node{n1, n2, n3}[(i+j)%3])
				cfg.Tenant = tenant
				if err := c.TryDial(cfg, u); err != nil {
					t.Fatalf("%s:%s: %v", tenant, id, err)
				}
				us[tenant][id] = u
				u.Joins("lobby")
			}
		}
		colon := c.Dial("acme:bob", n1) // the combined form of this id looks like bob of acme
		c.Until("every node knows all", func() error {
			for _, n := range []*node.Node{n1, n2, n3} {
				if st := n.Parts().Table.Stats(); st.Routes != 13 {
					return fmt.Errorf("%s has %d routes", n.Name(), st.Routes)
				}
			}
			return nil
		})

		// Each tenant's alice sends every message below once. Only clients of her own tenant may get
		// the messages, in this order.
		heard := map[string][]string{}
		say := func(to client.Address, what string, count int, by ...string) {
			t.Helper()
			for _, tenant := range tenants {
				us[tenant]["alice"].SendsTo(to, tenant+" "+what, wire.AckOwner, wire.Delivered, count)
			}
			for _, id := range by {
				heard[id] = append(heard[id], what)
			}
		}
		say(client.ToClient("bob"), "direct", 0, "bob")
		say(client.ToClient("eve"), "to the devices", 2, "eve/phone", "eve/web")
		say(client.ToUser("eve"), "to the user", 2, "eve/phone", "eve/web")
		say(client.ToGroup("lobby"), "to the group", 4, "alice", "bob", "eve/phone", "eve/web")
		say(client.ToPrefix("eve"), "to a prefix", 2, "eve/phone", "eve/web")
		for i, tenant := range tenants { // the tenant without a name has one more client
			more := 0
			if tenant == "" {
				more = 1
			}
			us[tenant]["alice"].SendsTo(client.ToOthers(), tenant+" to the others", wire.AckOwner, wire.Delivered, 3+more)
			us[tenant]["alice"].SendsTo(client.ToAll(), tenant+" to all", wire.AckOwner, wire.Delivered, 4+more)
			at := []*node.Node{n3, n1, n2}[i].Parts()
			for _, m := range []api.Message{
				{Kind: wire.ToClient, To: wire.ClientID{ID: "bob"}, Payload: []byte(tenant + " API direct")},
				{Kind: wire.ToGroup, To: wire.ClientID{ID: "lobby"}, Payload: []byte(tenant + " API group")},
				{Kind: wire.ToPrefix, To: wire.ClientID{ID: "bo"}, Payload: []byte(tenant + " API prefix")},
				{Kind: wire.ToUser, To: wire.ClientID{ID: "eve"}, Payload: []byte(tenant + " API user")},
				{Kind: wire.ToAll, Payload: []byte(tenant + " API all")},
			} {
				m.To.Tenant, m.Ack, m.Timeout, m.From = tenant, wire.AckOwner, patience, "alice"
				m.ID = wire.MessageID{Instance: wire.NewID(), Counter: 1}
				if r, err := at.SendMessage(c.Ctx, m, false, nil); err != nil || r.Code != wire.Delivered {
					t.Errorf("%s: %+v, %v", m.Payload, r, err)
				}
			}
		}
		every := []string{"alice", "bob", "eve/phone", "eve/web"}
		note := func(what string, by ...string) {
			for _, id := range by {
				heard[id] = append(heard[id], what)
			}
		}
		note("to the others", every[1:]...)
		note("to all", every...)
		note("API direct", "bob")
		note("API group", every...)
		note("API prefix", "bob")
		note("API user", "eve/phone", "eve/web")
		note("API all", every...)
		for _, tenant := range tenants {
			for id, u := range us[tenant] {
				// lanes of different kinds may overtake each other
				want := slices.Sorted(slices.Values(heard[id]))
				var got []string
				for range want {
					ctx, cancel := context.WithTimeout(c.Ctx, patience)
					m, err := u.Receive(ctx)
					cancel()
					if err != nil {
						t.Fatalf("%s:%s got %q, want %q: %v", tenant, id, got, want, err)
					}
					from, what, _ := strings.Cut(string(m.Payload), " ")
					if from != tenant {
						t.Errorf("%s:%s got %q", tenant, id, m.Payload)
					}
					got = append(got, what)
				}
				if slices.Sort(got); !slices.Equal(got, want) {
					t.Errorf("%s:%s got %q, want %q", tenant, id, got, want)
				}
			}
		}
		for _, want := range []string{" to the others", " to all", " API all"} {
			colon.Hears(want)
		}

		t.Log("presence and members")
		for _, tenant := range tenants {
			for _, n := range []*node.Node{n1, n2, n3} {
				page, err := n.Parts().Routes(c.Ctx, admin.RouteListQuery{Tenant: &tenant, Limit: 100})
				more := 0
				if tenant == "" {
					more = 1
				}
				if err != nil || len(page.Routes) != 4+more {
					t.Errorf("routes of %q at %s: %+v, %v", tenant, n.Name(), page.Routes, err)
				}
				for _, r := range page.Routes {
					if r.Tenant != tenant {
						t.Errorf("routes of %q have %+v", tenant, r)
					}
				}
			}
			groups, err := n2.Parts().Groups(c.Ctx, admin.GroupQuery{Tenant: tenant, Limit: 10})
			if err != nil || len(groups.Groups) != 1 || groups.Groups[0].Members != 4 {
				t.Errorf("groups of %q: %+v, %v", tenant, groups, err)
			}
		}
		r, err := n3.Parts().Route(c.Ctx, api.RouteQuery{Client: wire.ClientID{Tenant: "nobody", ID: "bob"}, Consistency: admin.Linearizable})
		if err != nil || r.Found || len(r.Devices) != 0 {
			t.Errorf("an unknown tenant: %+v, %v", r, err)
		}

		t.Log("each tenant's service answers only its own clients, on whichever node; a missing service has no stand-in")
		for _, tenant := range tenants[:2] {
			us[tenant]["eve/web"].Serves("clock", testcluster.Echo("clock of "+tenant))
		}
		for _, tenant := range tenants[:2] {
			us[tenant]["alice"].MustRequest(client.ToService("clock"), "?", "clock of "+tenant+":alice:?")
		}
		us["beta"]["alice"].RefusedRequest(client.ToService("clock"), patience, wire.Offline)
		watches := map[string]*testcluster.Sightings{}
		for i, tenant := range tenants {
			watches[tenant] = us[tenant]["alice"].Watches("bob")
			watches[tenant].SeesOnline("bob", []*node.Node{n1, n2, n3}[(i+1)%3].Name())
		}

		t.Log("kicks, closed groups, presence and events stay within their tenant")
		acme := "acme"
		ctx, cancel := context.WithCancel(c.Ctx)
		defer cancel()
		var mu sync.Mutex
		var events []admin.RouteEvent
		watching, watched := make(chan struct{}), make(chan error, 1)
		go func() {
			watched <- n3.Parts().WatchRoutes(ctx, admin.WatchQuery{Tenant: &acme}, func(e admin.RouteEvent) error {
				mu.Lock()
				defer mu.Unlock()
				if len(events) == 0 {
					close(watching)
				}
				events = append(events, e)
				return nil
			})
		}()
		<-watching
		for _, tenant := range []string{"beta", "acme"} {
			if _, err := n1.Parts().Kick(c.Ctx, wire.ClientID{Tenant: tenant, ID: "bob"}, "by test"); err != nil {
				t.Fatal(err)
			}
			us[tenant]["bob"].Sees("the kick", testcluster.ClosedWith(wire.Kicked))
			watches[tenant].SeesOffline("bob")
		}
		watches[""].Mu.Lock()
		if !watches[""].Last["bob"].Online || len(watches[""].All) != 1 {
			t.Errorf("the bob without a tenant was not kicked: %+v", watches[""].All)
		}
		watches[""].Mu.Unlock()
		c.Until("acme's bob is seen to go", func() error {
			mu.Lock()
			defer mu.Unlock()
			for _, e := range events {
				if e.Event == admin.EventGone && e.Client == "bob" {
					return nil
				}
			}
			return errors.New("not yet")
		})
		cancel()
		if err := <-watched; err != nil {
			t.Error(err)
		}
		for _, e := range events {
			if e.Client != "" && e.Tenant != "acme" {
				t.Errorf("acme's events have %+v", e)
			}
		}
		us[""]["alice"].Sends("bob", "still there", wire.AckOwner, wire.Delivered, patience)
		us[""]["bob"].Hears("still there")
		us["acme"]["alice"].Sends("bob", "gone", wire.AckOwner, wire.Offline, patience)
		colon.Sends("bob", "not acme's", wire.AckOwner, wire.Delivered, patience)
		us[""]["bob"].Hears("not acme's")
		if _, err := n2.Parts().CloseGroup(c.Ctx, wire.Topic{Tenant: "beta", Kind: wire.TopicGroup, Name: "lobby"}, "by test"); err != nil {
			t.Error(err)
		}
		us["beta"]["alice"].SendsTo(client.ToGroup("lobby"), "closed", wire.AckOwner, wire.Offline, 0)
		us["acme"]["alice"].SendsTo(client.ToGroup("lobby"), "open", wire.AckOwner, wire.Delivered, 3)
	})
}

// TestPermissions checks that nodes enforce the permissions in a token. The node's own rules decide
// about everything that the token does not mention.
func TestPermissions(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", func(cfg *node.Config) {
			cfg.Dev = false
			cfg.Limits.Limits = gateway.Limits{TenantSessions: 3, TenantGroups: 1, ClientRate: 40}
		})
		wait := patience
		login := func(id string, g auth.Lists) (*testcluster.User, error) {
			tok, err := n.Parts().ClientToken(c.Ctx, wire.ClientID{Tenant: "acme", ID: id}, time.Minute, g)
			if err != nil {
				t.Fatal(err)
			}
			cfg, u := testcluster.DialConfig(id, n)
			cfg.Token, cfg.DisableReconnect = tok.Token, true
			ctx, cancel := context.WithTimeout(c.Ctx, wait)
			defer cancel()
			return u, c.TryDialIn(ctx, cfg, u)
		}
		must := func(u *testcluster.User, err error) *testcluster.User {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			return u
		}
		bob := must(login("bob", auth.Lists{}))
		carol := must(login("carol", auth.Lists{
			Send: &[]string{"user:bob", "group:room-*", "others"}, Join: &[]string{"group:room-*"}, Watch: &[]string{"user:bob"},
		}))
		carol.Sends("bob", "hello", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("hello")
		for _, to := range []client.Address{client.ToClient("dave"), client.ToUser("dave"), client.ToGroup("hall"), client.ToAll(), client.ToPrefix("b")} {
			if r := carol.SendsTo(to, "no", wire.AckOwner, wire.Forbidden, 0); !strings.Contains(r.Text, "token") {
				t.Errorf("told %q", r.Text)
			}
		}
		// clients usually may not send to others
		carol.SendsTo(client.ToOthers(), "all of you", wire.AckOwner, wire.Delivered, 1)
		bob.Hears("all of you")
		bob.SendsTo(client.ToAll(), "no", wire.AckOwner, wire.Forbidden, 0)
		r, err := carol.SendTo(c.Ctx, client.ToClient("dave"), []byte("no"), client.WithAck(wire.AckNone))
		if err != nil {
			t.Fatal(err)
		}
		// the refusal also comes without an acknowledgement
		if lost := <-carol.Lost; lost.Code != wire.Forbidden || lost.ID != r.ID {
			t.Errorf("%+v", lost)
		}
		carol.Joins("room-1")
		if e, ok := errors.AsType[*wire.Error](carol.Join(c.Ctx, "hall")); !ok || e.Code != wire.Forbidden {
			t.Errorf("joining a forbidden group: %v", e)
		}
		if e, ok := errors.AsType[*wire.Error](carol.Join(c.Ctx, "room-2")); !ok || e.Code != wire.Refused {
			t.Errorf("joining a second group of the tenant: %v", e)
		}
		c.AddMembers(n, wire.Topic{Tenant: "acme", Kind: wire.TopicGroup, Name: "room-1"}, "bob")
		bob.Joins("room-1")
		for id, want := range map[string]wire.Code{"bob": wire.None, "dave": wire.Forbidden} {
			ctx, cancel := context.WithCancel(c.Ctx)
			err := carol.Watch(ctx, []string{id}, func(client.Presence) { cancel() })
			cancel()
			if e, _ := errors.AsType[*wire.Error](err); (e == nil) != (want == wire.None) || e != nil && e.Code != want {
				t.Errorf("watching %s: %v", id, err)
			}
		}
		carol.SendsTo(client.ToGroup("room-1"), "me", wire.AckOwner, wire.Delivered, 2)
		must(login("mute", auth.Lists{Send: &[]string{}})).Sends("bob", "no", wire.AckOwner, wire.Forbidden, patience)

		t.Log("a client above its rate gets an outcome for every message, and others are not affected")
		const many = 200
		results := make(chan client.Result, many)
		for range many {
			if _, err := bob.SendAsync("carol", []byte("much"), wire.AckOwner, wire.MaxTimeout, func(r client.Result) { results <- r }); err != nil {
				t.Fatal(err)
			}
		}
		told := map[wire.Code]int{}
		for range many {
			r := <-results
			if told[r.Code]++; r.Code == wire.RateLimited && r.Retry < 250*time.Millisecond {
				t.Fatalf("the client must wait %v", r.Retry)
			}
		}
		if told[wire.Delivered] < 20 || told[wire.RateLimited] < many/4 || told[wire.Delivered]+told[wire.RateLimited] != many {
			t.Errorf("%v", told)
		}
		carol.Sends("bob", "me?", wire.AckOwner, wire.Delivered, patience)

		wait = 4 * time.Second // the SDK retries
		if _, err := login("one too many", auth.Lists{}); err == nil || !strings.Contains(err.Error(), "has reached its limit of connections") {
			t.Errorf("%v", err)
		}
		if _, err := n.Parts().ClientToken(c.Ctx, wire.ClientID{ID: "x"}, time.Minute, auth.Lists{Send: &[]string{"x"}}); err == nil {
			t.Error("a bad pattern was signed")
		}
	})
}
