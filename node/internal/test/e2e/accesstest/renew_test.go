package accesstest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/issuertest"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// issuing founds a cluster whose tokens come from an identity provider.
func issuing(c *testcluster.Cluster, change ...func(*node.Config)) (n *node.Node, token func(sub string, ttl time.Duration, claims issuertest.Object) string) {
	p := issuertest.Keycloak()
	n = c.Found("n1", append(change, func(cfg *node.Config) {
		cfg.Dev, cfg.ClientJWKS, cfg.ClientAudience = false, p.Serve(c.T), p.Audience
	})...)
	return n, func(sub string, ttl time.Duration, claims issuertest.Object) string {
		if claims == nil {
			claims = issuertest.Object{}
		}
		claims["sub"] = sub
		return p.Token(c.T, ttl, claims)
	}
}

// nextOf waits for a value.
func nextOf[T any](t *testing.T, what string, ch <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-ch:
	case <-time.After(patience):
		t.Fatalf("never: %s", what)
	}
	return v
}

// TestSessionOutlastsItsToken: with a TokenSource, the first session still gets messages after
// its first token has expired.
func TestSessionOutlastsItsToken(t *testing.T) {
	tier.Long(t, "waits for a token to expire")
	const ttl = 9 * time.Second
	c := testcluster.Parallel(t)
	n, token := issuing(c)
	c.SetAccess(n, roomNamed("ticker"), admin.AccessOpen)
	ivo := mustDialWith(c, n, "ivo", token("ivo", time.Hour, nil))
	cfg, mara := testcluster.DialConfig("mara/phone", n)
	cfg.Groups = []string{"ticker"}
	cfg.TokenSource = func(context.Context) (string, error) { return token("mara", ttl, nil), nil }
	if err := c.TryDial(cfg, mara); err != nil {
		t.Fatal(err)
	}
	first := mara.State().Epoch
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(ttl + time.Second); time.Now().Before(end); <-tick.C {
		if _, err := ivo.SendTo(c.Ctx, client.ToGroup("ticker"), []byte("tick"), client.WithTimeout(wire.MaxTimeout)); err != nil {
			t.Fatal(err)
		}
		if m := mara.Hears("tick"); m.Epoch != first {
			t.Fatalf("a message for epoch %d: the session of epoch %d has ended", m.Epoch, first)
		}
	}
}

// TestRenewalChangesPermissions: what the new token forbids ends, and what it allows is possible.
func TestRenewalChangesPermissions(t *testing.T) {
	c := testcluster.Parallel(t)
	n, token := issuing(c)
	c.Must(c.API(n).SetGroupDefault(c.Ctx, admin.EveryTenant, admin.AccessOpen))
	ivo := mustDialWith(c, n, "ivo", token("ivo", time.Hour, nil))
	cfg, mara := testcluster.DialConfig("mara", n)
	left := make(chan string, 2)
	cfg.Groups = []string{"staff", "lobby"}
	cfg.OnLeft = func(group string, why *wire.Error) { left <- group + ": " + why.Code.String() }
	cfg.Token = token("mara", time.Hour, issuertest.Object{"send": []string{}})
	if err := c.TryDial(cfg, mara); err != nil {
		t.Fatal(err)
	}
	seen, ended := make(chan struct{}, 16), make(chan error, 2)
	go func() {
		ended <- mara.Watch(t.Context(), []string{"ivo"}, func(client.Presence) { seen <- struct{}{} })
	}()
	nextOf(t, "ivo's presence", seen)
	go func() { ended <- mara.WatchGroup(t.Context(), "staff", func(client.Members) { seen <- struct{}{} }) }()
	nextOf(t, "the members", seen)
	mara.Sends("ivo", "too early", wire.AckOwner, wire.Forbidden, patience)

	narrow := issuertest.Object{"join": []string{"group:lobby"}, "watch": []string{}}
	if err := mara.Renew(c.Ctx, token("mara", time.Hour, narrow)); err != nil {
		t.Fatal(err)
	}
	mara.Sends("ivo", "now", wire.AckOwner, wire.Delivered, patience)
	if got := nextOf(t, "the end of a membership", left); got != "staff: forbidden" {
		t.Errorf("left %s", got)
	}
	for range 2 {
		if err := refusedWith(nextOf(t, "the end of a watch", ended), wire.Forbidden, "watch"); err != nil {
			t.Error(err)
		}
	}
	for _, group := range []string{"staff", "lobby"} {
		_, _ = ivo.SendTo(c.Ctx, client.ToGroup(group), []byte(group)) // nobody is in the first
	}
	mara.Hears("lobby")
}

// TestRenewalAsksLoginWebhook: the back end narrows and refuses renewals as it does logins.
func TestRenewalAsksLoginWebhook(t *testing.T) {
	var refuse atomic.Bool
	backEnd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if refuse.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprint(w, `{"join":["group:lobby"]}`)
	}))
	defer backEnd.Close()
	c := testcluster.Parallel(t)
	n, token := issuing(c, func(cfg *node.Config) {
		cfg.Webhook.LoginURL, cfg.Webhook.Secret = backEnd.URL, "a secret of some length"
	})
	mara := mustDialWith(c, n, "mara", token("mara", time.Hour, nil))
	if err := mara.Renew(c.Ctx, token("mara", 2*time.Hour, nil)); err != nil {
		t.Fatal(err)
	}
	refuse.Store(true)
	if err := errors.Join(
		refusedWith(mara.Join(c.Ctx, "staff"), wire.Forbidden, "webhook"),
		refusedWith(mara.Renew(c.Ctx, token("mara", 3*time.Hour, nil)), wire.Forbidden, "back end"),
		mara.Join(c.Ctx, "lobby"),
	); err != nil {
		t.Error(err)
	}
}
