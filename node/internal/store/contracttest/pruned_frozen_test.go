package contracttest

import (
	"bytes"
	"testing"

	"imroute/node/internal/store"
)

// prunedSample has rows of format 8: of a user's two memberships, a Prune has left the last leave and its span.
// PostgreSQL has no such op, and its schema is unchanged.
const prunedSample = sample("../../../../testdata/formats/8/pruned")

func TestFrozenPrunedRows(t *testing.T) {
	if *freezeMQTTState {
		prunedSample.freezeEmbedded(t, func(t *testing.T, s testStore) {
			join, leave := inRoom(store.Join, "bob", 0, 0, ""), inRoom(store.Leave, "bob", 0, 0, "")
			appendOps(t, s, store.Op{Kind: store.Upgrade})
			appendOps(t, s, store.Op{Kind: store.Index})
			appendOps(t, s, join)
			appendOps(t, s, leave)
			appendOps(t, s, join)
			appendOps(t, s, store.Pruning{Leave: appendOps(t, s, leave)[0].At}.Op())
		})
	}
	g := openGroup(t, t.TempDir())
	defer g.Close()
	if err := g.RestoreBackup(t.Context(), bytes.NewReader(prunedSample.read(t, "conversations"))); err != nil {
		t.Fatal(err)
	}
	changes, err := g.Feed(t.Context(), 0)
	if err != nil || len(changes) == 0 || changes[0].Kind != store.Leave || changes[0].At != 4 {
		t.Errorf("the feed has %+v: %v", changes, err)
	}
}
