package node

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
)

// TestTokensInDevelopmentMode: the cluster's own token counts as in production. Any other is ignored.
func TestTokensInDevelopmentMode(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1")
	ann := wire.ClientID{Tenant: "acme", ID: "ann"}
	sign := func(may ...string) string {
		made, err := n.ops.ClientToken(c.ctx, ann, time.Hour, auth.Lists{Send: &may})
		if err != nil {
			t.Fatal(err)
		}
		return made.Token
	}
	phone := c.mustDialWith(n, "ann/phone", sign("user:bob"))
	desk := c.mustDialWith(n, "ann", sign("user:ann"))
	desk.send("ann/phone", "same tenant", wire.AckOwner, wire.Delivered, patience)
	phone.hears("same tenant")
	phone.send("ann", "not allowed", wire.AckOwner, wire.Forbidden, patience)
	if err := phone.Renew(c.ctx, sign("user:ann")); err != nil {
		t.Fatal(err)
	}
	phone.send("ann", "allowed now", wire.AckOwner, wire.Delivered, patience)
	_, err := c.dialWith(n, "bob", sign("*"))
	if err := refusedWith(err, wire.BadToken, "ann"); err != nil {
		t.Error(err)
	}

	carol := c.mustDialWith(n, "carol", "a token of somebody else")
	carol.send("ann/phone", "another tenant", wire.AckOwner, wire.Offline, patience)
	if err := carol.Renew(c.ctx, "another one"); err != nil {
		t.Error(err)
	}
}
