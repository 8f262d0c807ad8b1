package accesstest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
)

// A ban closes the sessions of a user on all nodes. The user cannot log in at any node before the
// ban ends or is lifted. Other users notice nothing.
func TestBan(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(testcluster.KeepLease)
		bob := wire.ClientID{ID: "bob"}
		refused := func(id string, at *node.Node, want string) {
			t.Helper()
			err := c.TryDial(testcluster.DialConfig(id, at))
			if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.Kicked || !strings.Contains(e.Text, want) {
				t.Errorf("%s at %s: %v, want %q", id, at.Name(), err, want)
			}
		}
		phone, web, bobby := c.Dial("bob/phone", n1), c.Dial("bob/web", n2), c.Dial("bobby", n1)
		b, err := n3.Parts().Ban(c.Ctx, bob, time.Hour, "spam")
		if err != nil || b.Ends == nil || len(b.Connected) != 0 || strings.Join(b.Ended, " ") != "bob/phone bob/web" {
			t.Fatalf("%+v, %v", b, err)
		}
		phone.Sees("the ban", testcluster.ClosedWith(wire.Kicked))
		web.Sees("the ban", testcluster.ClosedWith(wire.Kicked))
		refused("bob", n3, "this client is banned until 20")
		refused("bob/new", n1, ": spam")
		if b, err = n1.Parts().Ban(c.Ctx, bob, time.Second, "spam"); err != nil || b.Ends == nil || len(b.Ended) != 0 { // it replaces the first one
			t.Fatalf("%+v, %v", b, err)
		}
		c.Until("the ban is over", func() error {
			bans, err := n2.Parts().Bans(c.Ctx, nil)
			if err == nil && len(bans) > 0 {
				err = errors.New("not yet")
			}
			return err
		})
		if now := time.Now(); now.Before(*b.Ends) {
			t.Errorf("the ban until %v ended at %v", b.Ends, now)
		}
		c.Dial("bob/phone", n1)

		if _, err := n1.Parts().Ban(c.Ctx, wire.ClientID{ID: "bob/phone"}, 0, ""); err != nil {
			t.Fatal(err)
		}
		refused("bob/phone", n2, "this client is banned")
		c.Dial("bob/web", n2)
		if err := n3.Parts().Unban(c.Ctx, bob); !admin.IsNotFound(err) {
			t.Errorf("lifting a ban that does not exist: %v", err)
		}
		if err := n3.Parts().Unban(c.Ctx, wire.ClientID{ID: "bob/phone"}); err != nil {
			t.Fatal(err)
		}
		c.Dial("bob/phone", n2) // at once, at a node that may not have heard of it yet
		bobby.Sends("bob/phone", "hi", wire.AckOwner, wire.Delivered, patience)
		c.Verify(n1)
	})
}
