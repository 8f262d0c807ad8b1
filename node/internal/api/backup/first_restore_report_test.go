package backup

import (
	"os"
	"slices"
	"testing"
	"time"

	"imroute/node/datadir"
)

func TestFrozenRecordIsNamedForAWeek(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	frozen, err := os.ReadFile("../../../../testdata/formats/8/restored/restored.json")
	check(err)
	dir, err := datadir.Open(t.TempDir())
	check(err)
	defer dir.Close()
	check(dir.SetSecret(restoreRecordFile, frozen))
	now := time.Date(2026, 3, 11, 0, 0, 0, 0, time.UTC)
	g, err := NewFirstRestore(RestoreConfig{Dir: dir, Name: "n1", Node: restoredNode{now: &now}})
	check(err)
	want := []string{
		"at 2026-03-04T12:00:00Z, node n1 restored the backup of cluster 00000000000000ab from 2026-03-01T11:00:00Z, " +
			"which was 3 days old. Later changes of that cluster are missing",
		"there is a newer one",
	}
	if got := g.Hints(); !slices.Equal(got, want) {
		t.Errorf("the hints are %q", got)
	}
	if now = now.AddDate(0, 0, 1); g.Hints() != nil {
		t.Errorf("after a week, the hints are %q", g.Hints())
	}
}

// restoredNode has restored a backup, and needs none of the other methods.
type restoredNode struct {
	RestoreNode
	now *time.Time
}

func (n restoredNode) Now() time.Time { return *n.now }
func (restoredNode) Restored() bool   { return true }
