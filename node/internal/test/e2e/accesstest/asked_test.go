package accesstest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
)

// newAsked starts a back end that nodes ask. The back end denies mallory and restricts eve.
// Everybody else may do what the node allows. The friends of ann are bob and carol.
func newAsked(t *testing.T, c *testcluster.Cluster, down *atomic.Bool) (url string, asked *atomic.Int32) {
	asked = &atomic.Int32{}
	url = c.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		raw, err := io.ReadAll(r.Body)
		if err == nil {
			err = webhook.Verify(testcluster.HookSecret, r.Header.Get(webhook.SignatureHeader), raw, time.Now(), time.Minute)
		}
		var q struct {
			Login *webhook.Login `json:"login"`
			Of    *webhook.Login `json:"friends_of"`
		}
		if err == nil {
			err = json.Unmarshal(raw, &q)
		}
		if err != nil || (q.Login == nil) == (q.Of == nil) {
			t.Errorf("%s: %v", raw, err)
		}
		answer := func(status int, body string) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}
		asked.Add(1)
		switch {
		case down.Load():
			answer(http.StatusBadGateway, "")
		case q.Of != nil && q.Of.User == "ann":
			answer(200, `{"friends":["bob","carol"]}`)
		case q.Of != nil:
			answer(http.StatusNotFound, "")
		case q.Login.User == "odd": // the author of this back end took status 200 for a refusal
			answer(200, `{"error":"banned"}`)
		case q.Login.User == "mallory":
			answer(http.StatusForbidden, `{"error":"banned"}`)
		case q.Login.User == "eve":
			answer(200, `{"send":["user:ann"],"join":[]}`)
		default:
			answer(200, `{}`)
		}
	}))
	return url, asked
}

// TestAskedAtLogin, A4: a node asks the webhook once, at login, what a client may do. The back end
// may refuse the client. While the back end gives no answer, no client can log in.
func TestAskedAtLogin(t *testing.T) {
	var down atomic.Bool
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		url, asked := newAsked(t, c, &down)
		n := c.Found("n1", func(cfg *node.Config) { cfg.Webhook.LoginURL, cfg.Webhook.Secret = url, testcluster.HookSecret })
		ann := c.Dial("ann", n)
		eve := c.Dial("eve/phone", n)
		for range 3 { // messages cause no further question
			eve.Sends("ann", "hello", wire.AckOwner, wire.Delivered, patience)
			ann.Hears("hello")
			eve.Sends("bob", "hello", wire.AckOwner, wire.Forbidden, patience)
			ann.Sends("nobody", "hello", wire.AckOwner, wire.Offline, patience)
		}
		var we *wire.Error
		if err := eve.Join(c.Ctx, "room"); !errors.As(err, &we) || we.Code != wire.Forbidden ||
			!strings.Contains(we.Text, "the operator's login webhook does not let") {
			t.Errorf("eve joins: %v", err)
		}
		if err := ann.Join(c.Ctx, "room"); err != nil {
			t.Errorf("ann joins: %v", err)
		}
		if asked.Load() != 2 {
			t.Errorf("asked %d times for two logins", asked.Load())
		}
		cfg, u := testcluster.DialConfig("mallory", n)
		if err := c.TryDial(cfg, u); !errors.As(err, &we) || we.Code != wire.Forbidden || !strings.Contains(we.Text, "banned") {
			t.Errorf("mallory logs in: %v", err)
		}

		t.Log("a misunderstood answer format refuses the login, and the operator learns the reason")
		cfg, u = testcluster.DialConfig("odd", n)
		ctx, cancel := context.WithCancel(c.Ctx)
		in := make(chan error, 1)
		go func() { in <- c.TryDialIn(ctx, cfg, u) }()
		u.T = t
		refused := u.Sees("busy", func(s client.State) bool { return s.Code == wire.Busy })
		if !strings.Contains(refused.Text, "login webhook fails") || strings.Contains(refused.Text, "json") {
			t.Errorf("%+v", refused)
		}
		cancel()
		if err := <-in; err == nil {
			t.Error("odd logged in")
		}
		if got := n.Parts().Backends.LoginFailures(); got == 0 {
			t.Error("the failure is not counted")
		}

		t.Log("without an answer no client can log in; afterwards every waiting client can")
		says := func(problem string) bool { return strings.Contains(problem, "login webhook") }
		down.Store(true)
		cfg, u = testcluster.DialConfig("bob", n)
		in = make(chan error, 1)
		go func() { in <- c.TryDial(cfg, u) }()
		u.T = t
		refused = u.Sees("busy", func(s client.State) bool { return s.Code == wire.Busy })
		if !strings.Contains(refused.Text, "login webhook fails") {
			t.Errorf("%+v", refused)
		}
		if st, err := n.Parts().ClusterStatus(c.Ctx); err != nil || !slices.ContainsFunc(st.Problems, says) {
			t.Errorf("problems: %v, %v", st.Problems, err)
		}
		eve.Sends("ann", "meanwhile", wire.AckOwner, wire.Delivered, patience)
		down.Store(false)
		if err := <-in; err != nil {
			t.Errorf("bob: %v", err)
		}
		if got := n.Parts().Backends.LoginFailures(); got == 0 {
			t.Error("the failure is not counted")
		}
		if st, err := n.Parts().ClusterStatus(c.Ctx); err != nil || slices.ContainsFunc(st.Problems, says) {
			t.Errorf("the webhook answers again, but the problem remains: %v, %v", st.Problems, err)
		}
	})
}

// TestFriendsByWebhook, E4: a URL can serve as the source of friends. A client sees its friends
// come and go, whichever nodes they use.
func TestFriendsByWebhook(t *testing.T) {
	var down atomic.Bool
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		url, asked := newAsked(t, c, &down)
		n1, n2, n3 := c.Three(func(cfg *node.Config) { cfg.Webhook.FriendsURL, cfg.Webhook.Secret = url, testcluster.HookSecret })
		ann := c.Dial("ann", n1)
		w := ann.Watches()
		w.SeesOffline("bob")
		w.SeesOffline("carol")
		bob := c.Dial("bob", n2)
		w.SeesOnline("bob", "n2")
		c.Dial("carol/phone", n3)
		w.SeesOnline("carol", "n3")
		bob.HangUp()
		w.SeesOffline("bob")
		w.Stop()
		<-w.Result

		t.Log("the answer stays valid for a while, even if the back end does not answer")
		down.Store(true)
		before := asked.Load()
		w = ann.Watches()
		w.SeesOffline("bob")
		if asked.Load() != before {
			t.Error("asked again too early")
		}
		dan := c.Dial("dan", n1)
		var we *wire.Error
		if err := <-dan.Watches().Result; !errors.As(err, &we) || we.Code != wire.Unavailable || we.Text != "the friend source fails: try again later" {
			t.Errorf("dan, whose friends are unknown: %v", err)
		}
		down.Store(false)
		dan.Watches() // dan may watch now; he has no friends, which is no error
		c.Until("asked about dan", func() error {
			if asked.Load() < before+2 {
				return errors.New("not yet")
			}
			return nil
		})
	})
}

// TestAskedConfig checks that the start fails if settings contradict each other.
func TestAskedConfig(t *testing.T) {
	for _, c := range []struct {
		change func(*node.Config)
		want   string
	}{
		{func(c *node.Config) { c.Webhook.LoginURL = "https://x/y" }, "login-webhook: webhook: the secret"},
		{func(c *node.Config) {
			c.Webhook.FriendsURL, c.Webhook.Secret = "http://example.com", testcluster.HookSecret
		}, "friends-webhook: webhook: URL"},
		{func(c *node.Config) { c.Webhook.FriendsTTL = time.Second }, "friends-ttl without"},
		{
			func(c *node.Config) { c.Webhook.URL, c.Webhook.Events = "https://x/y", []string{"connect"} },
			`unknown event "connect": want some of connected, disconnected, undeliverable`,
		},
		{func(c *node.Config) { c.Webhook.Secret = testcluster.HookSecret }, "a secret without --webhook, --login-webhook"},
		{func(c *node.Config) {
			c.Webhook.FriendsURL, c.Webhook.Secret, c.Friends = "https://x/y", testcluster.HookSecret,
				func(context.Context, wire.ClientID) ([]string, error) { return nil, nil }
		}, "a friend source of its own"},
		{func(c *node.Config) { c.Webhook.LoginURL, c.Webhook.Secret = "https://x/y", testcluster.HookSecret }, ""},
	} {
		cfg := node.Config{Name: "n1", Data: t.TempDir()}
		c.change(&cfg)
		_, err := node.New(cfg, nil)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}
