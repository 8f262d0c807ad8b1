package coordinator

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// memberOfAll is a lasting member of every group.
type memberOfAll struct{ Groups }

func (memberOfAll) Lasting(wire.Topic) bool { return true }

// recountingReader returns a Reader whose recounts stay in its map, as they do while one is being read.
func recountingReader(t *testing.T) *Reader {
	k := &Coordinator{cfg: atLevel(t, raftfsm.RevisionFeatureLevel)}
	return &Reader{k: k, s: &recordingSession{}, groups: memberOfAll{}, wantsRecounts: true, recounts: map[store.Address]bool{}}
}

// TestDeletedUserFollowsRecalls: a user is deleted while a recount holds back the last recalls. If that recount
// reported the deletion, a view would apply the recalls afterwards, and keep the user's name on them.
func TestDeletedUserFollowsRecalls(t *testing.T) {
	club := store.Address{Kind: wire.ToGroup, Name: "club"}
	r := recountingReader(t)
	r.behind = true
	recall := change(1, store.Recall, "ann", "club", 1)
	recall.To = club
	r.offer(recall)
	r.recordDeletedUser(club)
	if r.recounts[club] {
		t.Error("the deletion is reported before the recall")
	}
	r.passLaterLocked()
	if r.at != recall.At || !r.recounts[club] {
		t.Errorf("the client is at %d, and the recounts are %v", r.at, r.recounts)
	}

	clear(r.recounts)
	if r.passLaterLocked(); len(r.recounts) > 0 {
		t.Error("the deletion is reported twice")
	}
	if r.recordDeletedUser(club); !r.recounts[club] {
		t.Error("a client that is not behind hears of no deletion")
	}
}
