package accesstest

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/access/audience"
	"imroute/node/internal/testkit/issuertest"
	"imroute/testdata/testcluster"
	"imroute/testdata/tier"
)

// dialWith logs in with a token. The user is nil after an error.
func dialWith(c *testcluster.Cluster, n *node.Node, id, token string) (*testcluster.User, error) {
	cfg, u := testcluster.DialConfig(id, n)
	cfg.Token = token
	if err := c.TryDial(cfg, u); err != nil {
		return nil, err
	}
	return u, nil
}

func mustDialWith(c *testcluster.Cluster, n *node.Node, id, token string) *testcluster.User {
	c.T.Helper()
	u, err := dialWith(c, n, id, token)
	if err != nil {
		c.T.Fatalf("login of %s: %v", id, err)
	}
	return u
}

func refusedWith(err error, code wire.Code, text string) error {
	if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != code || !strings.Contains(e.Text, text) {
		return fmt.Errorf("the error is %v, want %s with %q", err, code, text)
	}
	return nil
}

// TestIdentityProviders: with the settings of the manual, one token serves two devices of its user.
func TestIdentityProviders(t *testing.T) {
	tier.Long(t, "starts a node for each provider")
	for _, p := range issuertest.Providers() {
		t.Run(p.Name, func(t *testing.T) {
			c := testcluster.Parallel(t)
			n := c.Found("n1", func(cfg *node.Config) {
				cfg.Dev, cfg.ClientJWKS = false, p.Serve(t)
				cfg.ClientIssuer, cfg.ClientAudience, cfg.ClientUserClaim = p.Issuer, p.Audience, p.UserClaim
			})
			token := p.Token(t, time.Hour, nil)
			phone := mustDialWith(c, n, p.User+"/phone", token)
			cfg, tab := testcluster.DialConfig(p.User + "/tab-3")
			cfg.Addrs, cfg.Token = []string{"ws://" + n.Addrs().ClientWS}, token
			if err := c.TryDial(cfg, tab); err != nil {
				t.Fatal(err)
			}
			phone.Sends(p.User+"/tab-3", "hello", wire.AckOwner, wire.Delivered, patience)
			tab.Hears("hello")

			_, err := dialWith(c, n, p.User, p.Token(t, time.Hour, issuertest.Object{"aud": "another application"}))
			if err := refusedWith(err, wire.BadToken, "audience"); err != nil {
				t.Error(err)
			}
			if hints := n.Parts().Hints(); len(hints) > 0 {
				t.Errorf("hints: %q", hints)
			}
		})
	}
}

// TestIssuerIsNoAudience: in a new cluster an issuer alone admits no token that names an audience,
// at the founder and at a joiner. A folder without the mark, as 0.3.0 wrote it, keeps its logins.
func TestIssuerIsNoAudience(t *testing.T) {
	tier.Long(t, "restarts nodes")
	p := issuertest.Keycloak()
	for marked, hint := range map[bool]string{true: "are refused", false: "are accepted too"} {
		t.Run(hint, func(t *testing.T) {
			c, keys := testcluster.Parallel(t), p.Serve(t)
			start := func(cfg node.Config) *node.Node {
				cfg.Dev, cfg.ClientJWKS, cfg.ClientIssuer = false, keys, p.Issuer
				return c.StartNode(cfg)
			}
			n1 := c.Found("n1", func(cfg *node.Config) { cfg.Dev = false })
			if !marked {
				if err := n1.Parts().Dir.RemoveSecret(audience.Mark); err != nil {
					t.Fatal(err)
				}
			}
			c.Stop(n1)
			n1 = start(c.Config("n1"))
			for _, n := range []*node.Node{n1, start(c.Joining("n2", n1))} {
				mustDialWith(c, n, p.User+"/a-"+n.Name(), p.Token(t, time.Hour, issuertest.Object{"aud": nil}))
				_, err := dialWith(c, n, p.User+"/b-"+n.Name(), p.Token(t, time.Hour, issuertest.Object{"aud": "another application"}))
				if marked {
					err = refusedWith(err, wire.BadToken, "--client-audience")
				}
				if hints := n.Parts().Hints(); err != nil || len(hints) != 1 || !strings.Contains(hints[0], hint) {
					t.Errorf("%s: %v, hints %q", n.Name(), err, hints)
				}
			}
		})
	}
}

// TestIssuerRevokesAllKeys: nobody logs in with a key that the issuer has withdrawn, and health says
// why.
func TestIssuerRevokesAllKeys(t *testing.T) {
	p := issuertest.Keycloak()
	var revoked atomic.Bool
	keys := p.Serve(t)
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if revoked.Load() {
			fmt.Fprint(w, `{"keys":[]}`)
			return
		}
		http.Redirect(w, r, keys, http.StatusFound)
	}))
	defer issuer.Close()
	c := testcluster.Parallel(t)
	n := c.Found("n1", func(cfg *node.Config) { cfg.Dev, cfg.ClientJWKS, cfg.ClientAudience = false, issuer.URL, p.Audience })
	token := p.Token(t, time.Hour, nil)
	mustDialWith(c, n, p.User+"/a", token)

	revoked.Store(true)
	n.Reload()
	c.Until("the problem", func() error {
		if all := strings.Join(n.Parts().Problems(), "\n"); !strings.Contains(all, "no client can log in") {
			return errors.New("the problems are: " + all)
		}
		return nil
	})
	_, err := dialWith(c, n, p.User+"/b", token)
	if err := refusedWith(err, wire.BadToken, "is not known here"); err != nil {
		t.Error(err)
	}
}

// TestAudienceRule: without --client-audience, a token for some audience is refused, and health says what to set.
func TestAudienceRule(t *testing.T) {
	tier.Long(t, "serves keys on a socket")
	p := issuertest.Keycloak()
	c := testcluster.Parallel(t)
	n := c.Found("n1", func(cfg *node.Config) { cfg.Dev, cfg.ClientJWKS = false, p.Serve(t) })
	mustDialWith(c, n, p.User+"/a", p.Token(t, time.Hour, issuertest.Object{"aud": nil}))
	_, err := dialWith(c, n, p.User+"/b", p.Token(t, time.Hour, nil))
	if err := refusedWith(err, wire.BadToken, "--client-audience"); err != nil {
		t.Error(err)
	}
	c.Until("the hint", func() error {
		s, err := n.Parts().ClusterStatus(c.Ctx)
		if s.Health != admin.HealthOK || len(s.Hints) != 1 || !strings.Contains(s.Hints[0], "are refused: start every node with --client-audience") {
			return fmt.Errorf("%s, %q, %q, %v", s.Health, s.Problems, s.Hints, err)
		}
		return nil
	})
}
