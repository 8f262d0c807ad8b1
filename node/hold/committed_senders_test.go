package hold

import (
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// The model is the store, with the time of each commit. A reset stands for the load of the next holder.
func TestCommittedMessageIsNeverNew(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			var s committedSenders
			committed := map[wire.MessageID]time.Time{}
			for range 200 {
				id := wire.MessageID{
					Instance: rapid.Uint64Range(1, 2*maxListedSenders).Draw(t, "sender"), Counter: rapid.Uint64Range(1, 4).Draw(t, "counter"),
				}
				isLatest := true
				for other, at := range committed {
					if time.Since(at) >= handover.RetryWindow {
						delete(committed, other)
					} else if other.Instance == id.Instance && other.Counter >= id.Counter {
						isLatest = false
					}
				}
				if _, exists := committed[id]; exists && s.noveltyOf(id) == isNew {
					t.Fatalf("%v has been committed", id)
				}
				switch step := rapid.IntRange(0, 40).Draw(t, "step"); {
				case step == 40:
					s.reset(len(committed) > 0)
				case step == 39:
					time.Sleep(handover.RetryWindow / 3)
				case step > 30 && isLatest:
					s.learnLatest(id)
				default:
					s.commit(id)
					committed[id] = time.Now()
				}
			}
		})
	})
}

func TestOneReadClearsASenderAfterAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s committedSenders
		s.reset(true)
		s.learnLatest(wire.MessageID{Instance: 1, Counter: 5})
		for id, want := range map[wire.MessageID]novelty{
			{Instance: 1, Counter: 4}: isSuspect, {Instance: 1, Counter: 5}: isNew, {Instance: 1, Counter: 9}: isNew, {Instance: 2, Counter: 9}: isSuspect,
		} {
			if got := s.noveltyOf(id); got != want {
				t.Errorf("%v: got %d, want %d", id, got, want)
			}
		}
	})
}
