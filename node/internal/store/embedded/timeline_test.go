package embedded

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/store"
)

// TestTimelinesOfAnUpgradedStore: positions and message numbers from before the first timeline stay valid.
func TestTimelinesOfAnUpgradedStore(t *testing.T) {
	fs := vfs.NewMem()
	s := openState(t, fs)
	say := func() store.Answer {
		op := hello
		op.ID = s.Index() + 1
		return applyNext(t, s, op)[0]
	}
	say()
	applyNext(t, s, store.Op{Kind: store.Begin})
	second := say()
	applyNext(t, s, store.Op{Kind: store.Begin}) // the next writer
	if third := say(); second.Seq != 2 || second.At < 1000 || third.Seq != 3 || third.At != second.At+1 {
		t.Errorf("after the upgrade: %+v, then %+v", second, third)
	}
	applyNext(t, s, store.Op{Kind: store.Renew, Seq: 1}) // a recovery, by a writer whose table lags behind
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	_ = s.Close()
	s = openState(t, fs)
	defer s.Close()
	fourth := say()
	if fourth.Seq != store.Seq(fourth.At) || s.timeline.Count(fourth.At) != 4 {
		t.Errorf("after the recovery: %+v in %+v", fourth, s.timeline)
	}
	for since, want := range map[store.At]bool{0: false, 1: false, 2: true, second.At - 2: true, second.At + 1: false, second.At + 2: true, fourth.At - 1: false} {
		if r, err := s.Ask(store.SyncQuery{User: "bob", Since: since}, 0); err != nil || r.Void != want {
			t.Errorf("position %d: void is %t, %v", since, r.Void, err)
		}
	}
}
