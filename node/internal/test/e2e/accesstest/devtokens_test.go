package accesstest

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/test/kit/testcluster"
)

// TestTokensInDevelopmentMode: the cluster's own token counts as in production. Any other is ignored.
func TestTokensInDevelopmentMode(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		ann := wire.ClientID{Tenant: "acme", ID: "ann"}
		sign := func(may ...string) string {
			made, err := n.Parts().ClientToken(c.Ctx, ann, time.Hour, auth.Lists{Send: &may})
			if err != nil {
				t.Fatal(err)
			}
			return made.Token
		}
		phone := mustDialWith(c, n, "ann/phone", sign("user:bob"))
		desk := mustDialWith(c, n, "ann", sign("user:ann"))
		desk.Sends("ann/phone", "same tenant", wire.AckOwner, wire.Delivered, patience)
		phone.Hears("same tenant")
		phone.Sends("ann", "not allowed", wire.AckOwner, wire.Forbidden, patience)
		if err := phone.Renew(c.Ctx, sign("user:ann")); err != nil {
			t.Fatal(err)
		}
		phone.Sends("ann", "allowed now", wire.AckOwner, wire.Delivered, patience)
		_, err := dialWith(c, n, "bob", sign("*"))
		if err := refusedWith(err, wire.BadToken, "ann"); err != nil {
			t.Error(err)
		}

		carol := mustDialWith(c, n, "carol", "a token of somebody else")
		carol.Sends("ann/phone", "another tenant", wire.AckOwner, wire.Offline, patience)
		if err := carol.Renew(c.Ctx, "another one"); err != nil {
			t.Error(err)
		}
	})
}
