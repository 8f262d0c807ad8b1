package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
)

// In development mode, a token of the cluster may name the client and may expire, as in production.
func TestOwnTokenInDevelopmentMode(t *testing.T) {
	r := newRig(t, func(c *Config, _ *fakeNode) {
		checksTokens(t, c)
		c.DevMode = true
	})
	bob := wire.ClientID{ID: "bob"}
	for _, x := range []struct {
		client, token string
		refusal       wire.Code
	}{
		{"", token(t, bob, time.Now(), time.Hour), wire.None},
		{"bob/tv", token(t, bob, time.Now().Add(-time.Hour), time.Minute), wire.TokenExpired},
		{"carol", "foreign", wire.None},
		{"", "foreign", wire.ProtocolError},
	} {
		c, f := r.dial(), loginFrame(x.client)
		f.Token = x.token
		c.send(f)
		if x.refusal == wire.None {
			expect(t, c, wire.TypeWelcome)
		} else {
			expectKick(t, c, x.refusal)
		}
	}
	r.node.session(t, "bob")
}
