package coordinator

import (
	"context"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// screenedGroups is a session whose join hook allows everything.
type screenedGroups struct {
	Groups
	asked []string
}

func (*screenedGroups) CountsSelfMade(_ string, consented bool) bool { return consented }
func (*screenedGroups) NeedsConsent(string) bool                     { return true }

func (g *screenedGroups) AskConsent(_ context.Context, group string) *wire.Error {
	g.asked = append(g.asked, group)
	return nil
}

// The coordinator has no store here, so a read would fail.
func TestQueryAfterSyncReadsNoMarks(t *testing.T) {
	groups := &screenedGroups{}
	r := &Reader{k: &Coordinator{cfg: atLevel(t, raftfsm.MaxFeatureLevel)}, s: &recordingSession{}, groups: groups}
	r.synced.Store(true)
	r.recordJoin(&store.Change{Kind: store.Join, To: store.AddressOf(wire.ToGroup, "room"), Sender: 9})
	if r.counts("room") {
		t.Error("another device's join counts without the hook")
	}
	for range 2 {
		if err := r.reviewSelfMade(""); err != nil || !r.counts("room") || !slices.Equal(groups.asked, []string{"room"}) {
			t.Errorf("the hook was asked about %v: %v", groups.asked, err)
		}
	}
}
