package keep

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// An SDK of 0.4.0 knows no restart, and would add a successor's pieces to the former text.
func TestEarlierSDKGetsOnlyTheEndOfASuccessor(t *testing.T) {
	r := &Reader{}
	r.follows.Store(true)
	r.revision.Store(wire.ChatRevision)
	for kind, want := range map[history.Kind]bool{
		history.Append: true, history.End: true, history.Stop: true,
		history.Claim: false, history.Reappend: false, history.SetData: false,
	} {
		if got := r.getsLocked(&history.Change{Op: history.Op{Kind: kind}}); got != want {
			t.Errorf("it gets kind %d: %t", kind, got)
		}
	}
}
