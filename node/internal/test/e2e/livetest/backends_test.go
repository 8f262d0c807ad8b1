package livetest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/api"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/raftfsm"
)

// assigned asks the WebSocket port of n for a node.
func assigned(t *testing.T, c *testcluster.Cluster, n *node.Node, query string) (a admin.Assignment, status int, raw string) {
	t.Helper()
	resp, err := c.HTTP().Get("http://" + n.Addrs().ClientWS + admin.AssignPath + "?" + query)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode == http.StatusOK {
		if err := json.Unmarshal(b, &a); err != nil {
			t.Fatal(err)
		}
	}
	return a, resp.StatusCode, string(b)
}

// E3 and the services for back ends: assignment by the load of all nodes, gentle rebalancing,
// presence and events.
func TestBackEnds(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		hook := c.NewHook()
		n1, n2, n3 := c.Three(func(cfg *node.Config) { cfg.Webhook = node.Webhook{URL: hook.URL, Secret: testcluster.HookSecret} })

		t.Log("every node knows the number of clients on each node, and names the node with the fewest")
		var users []*testcluster.User
		for i := range 12 {
			users = append(users, c.Dial(fmt.Sprint("u", i), n1))
		}
		for _, n := range []*node.Node{n1, n2, n3} {
			c.Until(n.Name()+" knows", func() error {
				nodes := n.Parts().Takers("tcp")
				for _, v := range nodes {
					if want := map[string]int{"n1": 12}[v.Name]; v.Clients != want {
						return fmt.Errorf("%+v", nodes)
					}
				}
				if len(nodes) != 3 {
					return fmt.Errorf("%+v", nodes)
				}
				return nil
			})
			if a, status, raw := assigned(t, c, n, "client=x&transport=tcp"); status != 200 || a.Node == "n1" ||
				!strings.HasPrefix(a.URL, "tcp://127.0.0.1:") || strings.Contains(raw, "clients") {
				t.Errorf("%d %s", status, raw)
			}
		}
		if a, _, raw := assigned(t, c, n1, "client=x"); a.Transport != "ws" || !strings.HasPrefix(a.URL, "ws://") || !strings.HasSuffix(a.URL, "/v1/ws") {
			t.Error(raw)
		}
		if _, status, raw := assigned(t, c, n1, ""); status != 400 || !strings.Contains(raw, `\"client\" is missing`) {
			t.Errorf("%d %s", status, raw)
		}
		cfg, u := testcluster.DialConfig("asker")
		cfg.AssignFrom = []string{"http://" + n1.Addrs().ClientWS}
		if err := c.TryDial(cfg, u); err != nil {
			t.Fatal(err)
		}
		if s := u.State(); s.Node == "n1" {
			t.Errorf("%+v", s)
		}
		u.HangUp()

		t.Log("a node that drains is not named")
		if _, err := n1.Parts().DrainNode(c.Ctx, "n2", admin.DrainRequest{}); err != nil {
			t.Fatal(err)
		}
		for range 5 {
			if a, status, raw := assigned(t, c, n1, "client=x"); status != 200 || a.Node != "n3" {
				t.Errorf("%d %s", status, raw)
			}
		}
		if _, err := n1.Parts().DrainNode(c.Ctx, "n2", admin.DrainRequest{Cancel: true}); err != nil {
			t.Fatal(err)
		}
		c.Until("n2 is back", func() error {
			if nodes := n1.Parts().Takers("tcp"); len(nodes) != 3 {
				return fmt.Errorf("%+v", nodes)
			}
			return nil
		})

		t.Log("rebalance moves surplus clients to the nodes with the fewest, and clients notice only a new node")
		if r, err := n2.Parts().Rebalance(c.Ctx, 200); err != nil || !r.Moving {
			t.Fatalf("%+v %v", r, err)
		}
		if _, err := n3.Parts().Rebalance(c.Ctx, 100); err != nil { // a second call continues the first
			t.Fatal(err)
		}
		c.Until("even", func() error {
			r, err := n3.Parts().Rebalance(c.Ctx, 0)
			if err == nil && !r.Moving && n1.Parts().Gateway.Count() == 4 && n2.Parts().Gateway.Count() == 4 && n3.Parts().Gateway.Count() == 4 {
				return nil
			}
			if err == nil && !r.Moving { // on a busy machine, a client may have missed the node that was meant
				_, err = n3.Parts().Rebalance(c.Ctx, 100)
			}
			return fmt.Errorf("%+v %w", r, err)
		})
		moved := 0
		for _, u := range users {
			var s client.State
			// the former node may report the move before the new node reports the login
			c.Until(u.ID().ID+" is connected", func() error {
				if s = u.State(); s.Kind != client.Connected {
					return fmt.Errorf("%+v", s)
				}
				return nil
			})
			if s.Node != "n1" {
				moved++
			}
		}
		if r, err := n1.Parts().Rebalance(c.Ctx, 50); err != nil || r.Moving || moved != 8 {
			t.Errorf("even already: %+v %v, %d moved", r, err, moved)
		}

		t.Log("presence")
		phone := c.Dial("eve/phone", n2)
		ps, err := n3.Parts().Presence(c.Ctx, []wire.ClientID{{ID: "eve"}, {ID: "u0"}, {ID: "nobody"}, {ID: "eve/phone"}, {Tenant: "acme", ID: "u0"}})
		if err != nil || len(ps) != 5 {
			t.Fatal(ps, err)
		}
		if p := ps[0]; !p.Online || p.Node != "" || len(p.Devices) != 1 || p.Devices[0].Client != "eve/phone" ||
			p.Devices[0].Node != "n2" || p.Devices[0].Epoch == 0 {
			t.Errorf("%+v", p)
		}
		if !ps[1].Online || ps[1].Epoch == 0 || ps[2].Online || !ps[3].Online || ps[3].Node != "n2" || ps[4].Online {
			t.Errorf("%+v", ps)
		}

		t.Log("a message with the same id is delivered once, whichever node gets it, and has the first outcome")
		id := wire.MessageID{Instance: 77, Counter: 5}
		for _, n := range []*node.Node{n1, n2, n3} {
			m := api.Message{From: "shop", To: wire.ClientID{ID: "eve/phone"}, Payload: []byte("once"), Ack: wire.AckOwner, Timeout: patience, ID: id}
			if r, err := n.Parts().SendMessage(c.Ctx, m, false, nil); err != nil || r.Code != wire.Delivered || r.ID != id.String() {
				t.Errorf("%s: %+v %v", n.Name(), r, err)
			}
		}
		if r, err := n1.Parts().SendMessage(c.Ctx, api.Message{
			From: "shop", To: wire.ClientID{ID: "eve/phone"}, Payload: []byte("twice"), Ack: wire.AckOwner,
			Timeout: patience, ID: wire.MessageID{Instance: 77, Counter: 6},
		}, false, nil); err != nil || r.Code != wire.Delivered {
			t.Errorf("%+v %v", r, err)
		}
		phone.Hears("once")
		phone.Hears("twice")

		t.Log("the webhook gets logins, logouts and undelivered messages, also from the time while it was down")
		hook.Has(c, webhook.Connected, "u3", "n1")
		on := hook.Has(c, webhook.Connected, "eve/phone", "n2")
		hook.Down.Lock()
		phone.HangUp()
		users[0].Sends("nobody", "x", wire.AckOwner, wire.Offline, patience)
		c.Until("it failed", func() error {
			if st := n2.Parts().Backends.Events(); !st.Failing {
				return fmt.Errorf("%+v", st)
			}
			return nil
		})
		if st, err := n3.Parts().ClusterStatus(c.Ctx); err != nil || st.Health != admin.HealthDegraded ||
			!slices.ContainsFunc(st.Problems, func(p string) bool { return strings.Contains(p, "webhook fails at node n2") }) {
			t.Errorf("%+v %v", st.Problems, err)
		}
		hook.Down.Unlock()
		off := hook.Has(c, webhook.Disconnected, "eve/phone", "n2")
		if on.Epoch == 0 || off.Epoch != on.Epoch || off.Reason == "" {
			t.Errorf("%+v, then %+v", on, off)
		}
		if e := hook.Has(c, webhook.Undeliverable, "nobody", users[0].State().Node); e.Reason != "offline" || e.From != "u0" || e.Message == "" {
			t.Errorf("%+v", e)
		}

		t.Log("the leader reports the clients of a node without a lease, under the ids that the node would use")
		leader := c.Leader(n1, n2, n3)
		lost := []*node.Node{n1, n2, n3}[(slices.Index([]*node.Node{n1, n2, n3}, leader)+1)%3]
		var owned []string
		for _, u := range users {
			if u.State().Node == lost.Name() {
				owned = append(owned, u.ID().ID)
			}
		}
		if l := lost.Parts().Owner.Current(); l == nil {
			t.Fatalf("%s is not up", lost.Name())
		} else if err := leader.Parts().Lead.Expire(c.Ctx, leader.Parts().Store.Term(), raftfsm.Node{ID: lost.ID(), Incarnation: l.Number()}); err != nil {
			t.Fatal(err)
		}
		for _, id := range owned {
			c.Until("node_lost of "+id, func() error {
				got := hook.Find(func(e webhook.Event) bool {
					return e.Event == webhook.Disconnected && e.Client == id && e.Reason == webhook.NodeLost && e.Node == lost.Name()
				})
				if len(got) != 1 {
					return fmt.Errorf("%+v", got)
				}
				return nil
			})
		}
		if len(owned) == 0 {
			t.Error("nobody was there")
		}
		order := map[string]wire.Epoch{} // by node and client: the last epoch that the node reported
		for _, e := range hook.Find(func(e webhook.Event) bool { return e.Event == webhook.Connected }) {
			key := e.Node + " " + e.Client
			if e.Epoch < order[key] {
				t.Errorf("%s: epoch %d behind %d", key, e.Epoch, order[key])
			}
			order[key] = e.Epoch
		}
		if hook.Bad != nil {
			t.Error(hook.Bad)
		}
	})
}

// The leader's answer to a node that comes back can arrive after this node's Close. No goroutine
// may start then.
func TestNoReportOfLostClientsAfterClose(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		hook := c.NewHook()
		n := c.Found("n1", func(cfg *node.Config) { cfg.Webhook = node.Webhook{URL: hook.URL, Secret: testcluster.HookSecret} })
		c.Dial("alice", n)
		report := n.Parts().Backends.Ending(n.Parts().Table, n.ID(), n.Parts().Owner.Current().Number())
		c.Stop(n)
		before := n.Parts().Backends.Events().Dropped()
		report(true)
		time.Sleep(time.Second) // in virtual time, any goroutine has run by then
		if after := n.Parts().Backends.Events().Dropped(); after != before {
			t.Errorf("%d clients were reported by a goroutine after Close", after-before)
		}
	})
}

// API keys over HTTP, on a cluster with tokens: scope, tenant, expiry and revocation. The keys are
// used on another node than the one that made them.
func TestAPIKeys(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		secure := func(cfg *node.Config) { cfg.Dev = false }
		n1 := c.Found("n1", secure)
		cfg := c.Joining("n2", n1)
		secure(&cfg)
		n2 := c.StartNode(cfg)
		key, err := n1.Parts().CreateAPIKey(c.Ctx, api.Key{
			Name: "shop", Scopes: wire.ScopePresence | wire.ScopeAssign, Tenant: "acme", OneTenant: true,
		}, time.Hour)
		if err != nil || !strings.HasPrefix(key.Key, admin.KeyPrefix+key.ID+"-") || key.Expires == nil {
			t.Fatalf("%+v %v", key, err)
		}
		ask := func(n *node.Node, token, path string) (int, string) {
			req, err := http.NewRequestWithContext(c.Ctx, http.MethodGet, "http://"+n.Addrs().Admin+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Authorization", "Bearer "+token)
			resp, err := c.HTTP().Do(req)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			b, _ := io.ReadAll(resp.Body)
			return resp.StatusCode, string(b)
		}
		if code, body := ask(n2, key.Key, "/v1/presence/bob"); code != 200 ||
			!strings.Contains(body, `"tenant":"acme"`) || !strings.Contains(body, `"online":false`) {
			t.Errorf("a key that was just made at n1: %d %s", code, body)
		}
		// Each request may reach n2 before n2 has applied the entry about its key.
		for range 20 {
			k, err := n1.Parts().CreateAPIKey(c.Ctx, api.Key{Scopes: wire.ScopePresence}, 0)
			if err != nil {
				t.Fatal(err)
			}
			if code, body := ask(n2, k.Key, "/v1/version"); code != 200 {
				t.Errorf("just made at n1: %d %s", code, body)
			}
			if r, err := n1.Parts().RevokeAPIKey(c.Ctx, k.ID); err != nil || len(r.Unconfirmed) != 0 {
				t.Errorf("%+v %v", r, err)
			}
			if _, ok := n2.Parts().CheckKey(k.Key); ok {
				t.Error("n2 accepts a key after the revocation was confirmed")
			}
		}
		if code, body := ask(n2, key.Key, "/v1/presence/bob?tenant=other"); code != 403 || !strings.Contains(body, "acme") {
			t.Errorf("another tenant: %d %s", code, body)
		}
		if code, body := ask(n2, key.Key, "/v1/groups"); code != 403 || !strings.Contains(body, `scope \"groups\"`) {
			t.Errorf("another scope: %d %s", code, body)
		}
		if code, body := ask(n2, key.Key, "/v1/assign?client="+url.QueryEscape("bob/web")); code != 200 {
			t.Errorf("assign: %d %s", code, body)
		}
		if code, _ := ask(n2, key.Key[:len(key.Key)-1]+"x", "/v1/version"); code != 401 && key.Key[len(key.Key)-1] != 'x' {
			t.Errorf("a wrong secret: %d", code)
		}
		if code, _ := ask(n2, n1.Parts().Secrets.Secrets().AdminToken, "/v1/api-keys"); code != 200 {
			t.Errorf("the operators' token: %d", code)
		}
		list, err := n1.Parts().APIKeys(c.Ctx)
		if err != nil || len(list) != 1 || list[0].Name != "shop" || *list[0].Tenant != "acme" || fmt.Sprint(list[0].Scopes) != "[presence assign]" {
			t.Errorf("%+v %v", list, err)
		}
		if r, err := n1.Parts().RevokeAPIKey(c.Ctx, key.ID); err != nil || !r.Revoked || len(r.Unconfirmed) != 0 {
			t.Fatal(r, err)
		}
		if code, body := ask(n2, key.Key, "/v1/version"); code != 401 || !strings.Contains(body, "revoked") {
			t.Errorf("revoked: %d %s", code, body)
		}
		if _, err := n2.Parts().RevokeAPIKey(c.Ctx, key.ID); !admin.IsNotFound(err) {
			t.Errorf("revoked twice: %v", err)
		}
	})
}
