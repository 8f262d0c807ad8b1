package storetest

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// minStoreMax is the least that Config.StoreMax accepts.
const minStoreMax = 64 << 20

// TestRepeatInFullStore: full means "not stored", also for a caller who repeats a message itself.
func TestRepeatInFullStore(t *testing.T) {
	tier.Long(t, "fills a store")
	c := testcluster.Parallel(t)
	n := c.Found("n1", func(cfg *node.Config) { cfg.StoreMax = minStoreMax })
	alice, bob, text := c.Dial("alice", n), client.ToClient("bob"), make([]byte, 1<<20)
	first := alice.Stores(bob, "one", client.KeepOnce("order-1"))
	c.Must(n.Declare(c.Ctx, node.Kind{Pattern: "order-*", SelfHeld: true}))
	job, err := n.Send(c.Ctx, "order-1", nil, client.KeepOnce("charge"))
	c.Must(err)
	later := client.Schedule("later", time.Now().Add(time.Hour))
	schedule(c, alice.Send, "bob", "kept", later)
	for code := wire.Stored; code != wire.Full; {
		_, _ = rand.Read(text) // never fails
		r, err := alice.SendTo(c.Ctx, bob, text, client.Keep(), client.WithTimeout(wire.MaxTimeout))
		if code = r.Code; code != wire.Stored && code != wire.Full {
			t.Fatal(err)
		}
		if code == wire.Full && !strings.Contains(r.Text, "--store-max") {
			t.Errorf("full does not name its limit: %q", r.Text)
		}
	}
	if hints := n.Parts().Host.Hints(); len(hints) != 1 || !strings.Contains(hints[0], "bytes of the store at node n1") {
		t.Errorf("hints: %q", hints)
	}
	if r, _ := alice.SendTo(c.Ctx, bob, nil, later); r.Code != wire.Full || schedule(c, alice.Send, "bob", "", client.Unschedule("later")) != 1 {
		t.Errorf("a schedule is %v, or the earlier one could not be removed", r.Code)
	}
	if again := alice.Stores(bob, "one", client.KeepOnce("order-1")); again.At != first.At {
		t.Errorf("the repeat is stored at %d, and the message at %d", again.At, first.At)
	}
	if again, err := n.Send(c.Ctx, "order-1", nil, client.KeepOnce("charge")); err != nil || again.At != job.At {
		t.Errorf("the repeat is stored at %d (%v), and the job at %d", again.At, err, job.At)
	}
	if r, _ := n.Send(c.Ctx, "order-1", nil, client.KeepOnce("refund")); r.Code != wire.Full {
		t.Errorf("a new job is %v", r.Code)
	}
}
