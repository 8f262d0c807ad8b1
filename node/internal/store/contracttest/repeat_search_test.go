package contracttest

import (
	"strings"
	"testing"

	"imroute/node/internal/store"
	"imroute/testdata/kit/tier"
)

// TestRepeatBeyondSearch: where the embedded store gives up looking for a message, it does not claim
// that the message is not stored.
func TestRepeatBeyondSearch(t *testing.T) {
	tier.Long(t, "stores 140 MiB")
	g := openGroup(t, t.TempDir())
	defer g.Close()
	first, second := &user{t: t, s: g, name: "alice", sender: 1}, &user{t: t, s: g, name: "alice", sender: 2}
	large := strings.Repeat("x", 1<<20)
	first.say("bob", "the one")
	for range 140 { // these hide it from the binary search, and break the chain
		second.say("bob", large)
	}
	seq := first.say("carol", "deleted")
	first.do(store.Op{Kind: store.Forget, To: to("carol"), Seq: seq})
	a := first.do(store.Op{Kind: store.Send, To: to("bob"), Sender: 1, ID: 1})[0]
	first.want("behind 140 MiB", a.Code, "unknown")
}
