package contracttest

import (
	"bytes"
	"testing"

	"imroute/node/internal/history"
)

// prunedSample has rows of format 8: of a user's two memberships, a Prune has left the last leave and its span.
// PostgreSQL has no such op, and its schema is unchanged.
const prunedSample = sample("../../../../testdata/formats/8/pruned")

func TestFrozenPrunedRows(t *testing.T) {
	if *freezeLedger {
		prunedSample.freezeEmbedded(t, func(t *testing.T, s testStore) {
			join, leave := inRoom(history.Join, "bob", 0, 0, ""), inRoom(history.Leave, "bob", 0, 0, "")
			appendOps(t, s, history.Op{Kind: history.Upgrade})
			appendOps(t, s, history.Op{Kind: history.Index})
			appendOps(t, s, join)
			appendOps(t, s, leave)
			appendOps(t, s, join)
			appendOps(t, s, history.Pruning{Leave: appendOps(t, s, leave)[0].At}.Op())
		})
	}
	g := openGroup(t, t.TempDir())
	defer g.Close()
	if err := g.RestoreBackup(t.Context(), bytes.NewReader(prunedSample.read(t, "conversations"))); err != nil {
		t.Fatal(err)
	}
	changes, err := g.Feed(t.Context(), 0)
	if err != nil || len(changes) == 0 || changes[0].Kind != history.Leave || changes[0].At != 4 {
		t.Errorf("the feed has %+v: %v", changes, err)
	}
}
