package node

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
	"imroute/node/client"
	"imroute/node/internal/testkit/issuertest"
)

// issuing founds a cluster whose tokens come from an identity provider.
func (c *cluster) issuing(change ...func(*Config)) (n *Node, token func(sub string, ttl time.Duration, claims issuertest.Object) string) {
	p := issuertest.Keycloak()
	n = c.found("n1", append(change, func(cfg *Config) {
		cfg.Dev, cfg.ClientJWKS, cfg.ClientAudience = false, p.Serve(c.t), p.Audience
	})...)
	return n, func(sub string, ttl time.Duration, claims issuertest.Object) string {
		if claims == nil {
			claims = issuertest.Object{}
		}
		claims["sub"] = sub
		return p.Token(c.t, ttl, claims)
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
	if testing.Short() {
		t.Skip("long: waits for a token to expire")
	}
	const ttl = 9 * time.Second
	c := newCluster(t)
	n, token := c.issuing()
	ivo := c.mustDialWith(n, "ivo", token("ivo", time.Hour, nil))
	cfg, mara := dialConfig("mara/phone", n)
	cfg.Groups = []string{"ticker"}
	cfg.TokenSource = func(context.Context) (string, error) { return token("mara", ttl, nil), nil }
	if err := c.dialErr(cfg, mara); err != nil {
		t.Fatal(err)
	}
	first := mara.State().Epoch
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(ttl + time.Second); time.Now().Before(end); <-tick.C {
		if _, err := ivo.SendTo(c.ctx, client.ToGroup("ticker"), []byte("tick"), client.WithTimeout(patience)); err != nil {
			t.Fatal(err)
		}
		if m := mara.hears("tick"); m.Epoch != first {
			t.Fatalf("a message for epoch %d: the session of epoch %d has ended", m.Epoch, first)
		}
	}
}

// TestRenewalChangesPermissions: what the new token forbids ends, and what it allows is possible.
func TestRenewalChangesPermissions(t *testing.T) {
	c := newCluster(t)
	n, token := c.issuing()
	ivo := c.mustDialWith(n, "ivo", token("ivo", time.Hour, nil))
	cfg, mara := dialConfig("mara", n)
	left := make(chan string, 2)
	cfg.Groups = []string{"staff", "lobby"}
	cfg.OnLeft = func(group string, why *wire.Error) { left <- group + ": " + why.Code.String() }
	cfg.Token = token("mara", time.Hour, issuertest.Object{"send": []string{}})
	if err := c.dialErr(cfg, mara); err != nil {
		t.Fatal(err)
	}
	seen, ended := make(chan struct{}, 16), make(chan error, 2)
	go func() {
		ended <- mara.Watch(t.Context(), []string{"ivo"}, func(client.Presence) { seen <- struct{}{} })
	}()
	nextOf(t, "ivo's presence", seen)
	go func() { ended <- mara.WatchGroup(t.Context(), "staff", func(client.Members) { seen <- struct{}{} }) }()
	nextOf(t, "the members", seen)
	mara.send("ivo", "too early", wire.AckOwner, wire.Forbidden, patience)

	narrow := issuertest.Object{"join": []string{"group:lobby"}, "watch": []string{}}
	if err := mara.Renew(c.ctx, token("mara", time.Hour, narrow)); err != nil {
		t.Fatal(err)
	}
	mara.send("ivo", "now", wire.AckOwner, wire.Delivered, patience)
	if got := nextOf(t, "the end of a membership", left); got != "staff: forbidden" {
		t.Errorf("left %s", got)
	}
	for range 2 {
		if err := refusedWith(nextOf(t, "the end of a watch", ended), wire.Forbidden, "watch"); err != nil {
			t.Error(err)
		}
	}
	for _, group := range []string{"staff", "lobby"} {
		_, _ = ivo.SendTo(c.ctx, client.ToGroup(group), []byte(group)) // nobody is in the first
	}
	mara.hears("lobby")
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
	c := newCluster(t)
	n, token := c.issuing(func(cfg *Config) { cfg.Webhook.LoginURL, cfg.Webhook.Secret = backEnd.URL, "a secret of some length" })
	mara := c.mustDialWith(n, "mara", token("mara", time.Hour, nil))
	if err := mara.Renew(c.ctx, token("mara", 2*time.Hour, nil)); err != nil {
		t.Fatal(err)
	}
	refuse.Store(true)
	if err := errors.Join(
		refusedWith(mara.Join(c.ctx, "staff"), wire.Forbidden, "webhook"),
		refusedWith(mara.Renew(c.ctx, token("mara", 3*time.Hour, nil)), wire.Forbidden, "back end"),
		mara.Join(c.ctx, "lobby"),
	); err != nil {
		t.Error(err)
	}
}
