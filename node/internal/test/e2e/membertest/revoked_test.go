package membertest

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/test/kit/testcluster"
)

func production(cfg *node.Config) { cfg.Dev = false }

func adminToken(n *node.Node) string { return n.Parts().Secrets.Secrets().AdminToken }

func apiWith(c *testcluster.Cluster, n *node.Node, secret string) *admin.Client {
	api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{n.Addrs().Admin}, Token: secret, DialContext: c.DialContext})
	c.Must(err)
	c.T.Cleanup(api.Close)
	return api
}

func newAdminKey(c *testcluster.Cluster, at *node.Node) admin.APIKey {
	key, err := c.API(at).CreateAPIKey(c.Ctx, admin.APIKeyRequest{Scopes: []string{"admin"}})
	c.Must(err)
	return key
}

func wantStatus(t *testing.T, what string, err error, want admin.Status) {
	t.Helper()
	if refusal, is := errors.AsType[*admin.Error](err); !is || refusal.Status != want {
		t.Errorf("%s has the error %v, want %s", what, err, want)
	}
}

// wantEverywhere checks the HTTP status that a secret gets for each kind of route.
func wantEverywhere(c *testcluster.Cluster, n *node.Node, secret string, want int) {
	c.T.Helper()
	for _, path := range []string{"/v1/version", "/v1/api-keys", "/v1/assign?client=ann", "/metrics", "/debug/pprof/cmdline", "/v1/routes/watch"} {
		req, err := http.NewRequestWithContext(c.Ctx, http.MethodGet, "http://"+n.Addrs().Admin+path, nil)
		c.Must(err)
		req.Header.Set("Authorization", "Bearer "+secret)
		resp, err := c.HTTP().Do(req)
		c.Must(err)
		c.Must(resp.Body.Close())
		if resp.StatusCode != want {
			c.T.Errorf("%s with %.5s… gets %d, want %d", path, secret, resp.StatusCode, want)
		}
	}
}

// watchWith opens a stream. The channel gets the error that ends it.
func watchWith(c *testcluster.Cluster, n *node.Node, secret string) <-chan error {
	ended, api := make(chan error, 1), apiWith(c, n, secret)
	go func() {
		ended <- api.WatchRoutes(c.Ctx, admin.WatchQuery{}, func(admin.RouteEvent) error { return nil })
	}()
	time.Sleep(time.Second) // in virtual time, the stream is open by then
	return ended
}

func TestFirstNodeBackAcceptsOnlyItsOwnToken(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(production)
		revoked, valid := newAdminKey(c, n3), newAdminKey(c, n3)
		n3 = restartBehind(c, n3, func() {
			_, err := c.API(n1).RevokeAPIKey(c.Ctx, revoked.ID)
			c.Must(err)
			c.Kill(n1)
			c.Kill(n2)
		})
		for _, secret := range []string{revoked.Key, valid.Key, adminToken(n1), "unknown"} {
			wantEverywhere(c, n3, secret, http.StatusServiceUnavailable)
		}
		quick, cancel := context.WithTimeout(c.Ctx, 500*time.Millisecond)
		defer cancel()
		_, err := apiWith(c, n3, revoked.Key).CreateAPIKey(quick, admin.APIKeyRequest{Scopes: []string{"admin"}})
		wantStatus(t, "a change with a short time-out", err, admin.StatusUnavailable)
		_, err = c.API(n3).Version(c.Ctx)
		c.Must(err)

		cfg := c.Again("n1", n1.Addrs())
		production(&cfg)
		c.StartNode(cfg)
		c.AwaitReady(n3)
		wantEverywhere(c, n3, revoked.Key, http.StatusUnauthorized)
		wantEverywhere(c, n3, valid.Key, http.StatusOK)
	})
}

func TestCutOffNodeRefusesAKeyOnceItIsRevoked(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three(production)
		key := newAdminKey(c, n1)
		stream := watchWith(c, n3, key.Key)
		c.Net.Isolate(c.Host("n3"))
		defer c.Net.Heal()
		result, err := c.API(n1).RevokeAPIKey(c.Ctx, key.ID)
		if c.Must(err); len(result.Unconfirmed) > 0 {
			t.Errorf("%v did not confirm", result.Unconfirmed)
		}
		wantEverywhere(c, n3, key.Key, http.StatusServiceUnavailable)
		wantStatus(t, "the stream", <-stream, admin.StatusUnavailable)
		_, err = c.API(n3).Version(c.Ctx)
		c.Must(err)
	})
}

func TestCutOffNodeRefusesRotatedSecrets(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three(production, func(cfg *node.Config) { cfg.Timings.Quiet = time.Minute }) // sessions stay open
		login, err := c.API(n1).ClientToken(c.Ctx, wire.ClientID{ID: "ann"}, time.Hour, auth.Lists{})
		c.Must(err)
		cfg, ann := testcluster.DialConfig("ann", n3)
		cfg.Token = login.Token
		c.Must(c.TryDial(cfg, ann))
		former := adminToken(n1)
		c.Net.Isolate(c.Host("n3"))
		defer c.Net.Heal()
		c.Must(c.API(n1).Rotate(c.Ctx, admin.SecretClientKey), c.API(n1).Rotate(c.Ctx, admin.SecretAdminToken))

		wantEverywhere(c, n3, former, http.StatusServiceUnavailable)
		if err := ann.Renew(c.Ctx, login.Token); err == nil || wire.ErrorOf(err, wire.None).Code != wire.NoQuorum {
			t.Errorf("a renewal with the former key has the error %v", err)
		}
	})
}

func TestStartingNodeRefusesARotatedLoginKey(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three(production)
		login, err := c.API(n1).ClientToken(c.Ctx, wire.ClientID{ID: "ann"}, time.Hour, auth.Lists{})
		c.Must(err)
		n3 = restartBehind(c, n3, func() { c.Must(c.API(n1).Rotate(c.Ctx, admin.SecretClientKey)) })
		cfg, ann := testcluster.DialConfig("ann", n3)
		cfg.Token = login.Token
		if err := c.TryDial(cfg, ann); err == nil || wire.ErrorOf(err, wire.None).Code != wire.BadToken {
			t.Errorf("a login with the former key has the error %v", err)
		}
	})
}

func TestRotationEndsTheStreamsOfAdminTokens(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three(production)
		own, other := watchWith(c, n3, adminToken(n3)), watchWith(c, n3, adminToken(n1))
		c.Must(c.API(n1).Rotate(c.Ctx, admin.SecretAdminToken))
		wantStatus(t, "the stream of the node's own token", <-own, admin.StatusUnauthorized)
		wantStatus(t, "the stream of another node's token", <-other, admin.StatusUnauthorized)
	})
}

// An election must not fail the calls of back ends, so a node that has a lease asks no leader.
func TestKeysWorkDuringAnElection(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three(production)
		api := apiWith(c, n3, newAdminKey(c, n3).Key)
		time.Sleep(c.Timings.Lease)
		c.Kill(n1)
		began := time.Now()
		_, err := api.Version(c.Ctx)
		if c.Must(err); time.Since(began) > 50*time.Millisecond {
			t.Errorf("the call took %v", time.Since(began))
		}
	})
}
