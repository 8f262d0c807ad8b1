package coordinator

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// An SDK of 0.4.0 knows no restart, and would add a successor's pieces to the former text.
func TestEarlierSDKGetsOnlyTheEndOfASuccessor(t *testing.T) {
	r := &Reader{}
	r.follows.Store(true)
	r.revision.Store(wire.ChatRevision)
	for kind, want := range map[store.Kind]bool{
		store.Append: true, store.End: true, store.Stop: true,
		store.Claim: false, store.Reappend: false, store.SetData: false,
	} {
		if got := r.getsLocked(&store.Change{Kind: kind}); got != want {
			t.Errorf("it gets kind %d: %t", kind, got)
		}
	}
}
