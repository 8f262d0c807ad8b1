package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"imroute/mesh/wire"
)

func renew(t *testing.T, c client, token string, want wire.Code) *wire.Frame {
	t.Helper()
	c.send(&wire.Frame{Type: wire.TypeRenew, ID: 1, Token: token})
	f := expect(t, c, wire.TypeResult)
	if f.Code != want {
		t.Fatalf("renewal: %s (%s), want %s", f.Code, f.Text, want)
	}
	return f
}

// TestRenewal: only a valid token for the same client makes a session last longer.
func TestRenewal(t *testing.T) {
	clock := newManualClock()
	r := newRig(t, manual(clock, func(c *Config, _ *fakeNode) {
		checksTokens(t, c)
		c.Idle = 24 * time.Hour
	}))
	bob := wire.ClientID{ID: "bob"}
	c, f := r.dial(), loginFrame("bob/phone")
	f.Token = token(t, bob, clock.Now(), time.Minute)
	c.send(f)
	if welcome := expect(t, c, wire.TypeWelcome); welcome.TokenMS != 60_000 || welcome.Client != "" {
		t.Errorf("welcome has token_ms %d and client %q", welcome.TokenMS, welcome.Client)
	}

	clock.jump(50 * time.Second)
	if result := renew(t, c, token(t, bob, clock.Now(), time.Minute), wire.OK); result.TokenMS != 60_000 || result.Count != 0 {
		t.Errorf("the result has token_ms %d and count %d", result.TokenMS, result.Count)
	}
	clock.jump(50 * time.Second)
	renew(t, c, f.Token, wire.TokenExpired)
	renew(t, c, "nonsense", wire.BadToken)
	for _, other := range []wire.ClientID{{ID: "carol"}, {ID: "bob/tab"}, {Tenant: "acme", ID: "bob"}} {
		renew(t, c, token(t, other, clock.Now(), time.Hour), wire.BadToken)
	}
	for range renewalBurst - 5 {
		renew(t, c, "nonsense", wire.BadToken)
	}
	renew(t, c, "nonsense", wire.RateLimited)
	clock.jump(10 * time.Second)
	expectKick(t, c, wire.TokenExpired)
}

// TestLongestToken: it fits a login and a renewal, also at a node with small payloads.
func TestLongestToken(t *testing.T) {
	unsigned := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"sub": "bob", "exp": time.Now().Add(time.Hour).Unix(), "roles": strings.Repeat("r", wire.MaxLoginToken*3/4-200),
	})
	unsigned.Header["kid"] = testKey.ID
	long, err := unsigned.SignedString(testKey.Key)
	if err != nil {
		t.Fatal(err)
	}
	small := func(c *Config, _ *fakeNode) {
		checksTokens(t, c)
		c.MaxPayload = 100
	}
	both(t, small, func(t *testing.T, _ *rig, dial func() client) {
		c, f := dial(), loginFrame("")
		f.Token = long
		c.send(f)
		if welcome := expect(t, c, wire.TypeWelcome); welcome.Client != "bob" {
			t.Errorf("welcomed as %q", welcome.Client)
		}
		renew(t, c, long, wire.OK)
	})
}

// TestLoginAvoidsNode: a balancer may lead a client back to the node that asked it to go.
func TestLoginAvoidsNode(t *testing.T) {
	r := newRig(t, nil)
	for i, want := range []wire.Type{wire.TypeKick, wire.TypeWelcome} {
		c, f := r.dial(), loginFrame("bob")
		f.Node = fmt.Sprint("n", i+1)
		c.send(f)
		expect(t, c, want)
	}
}
