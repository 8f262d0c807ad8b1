package presence

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// distantQuorum takes time for each refresh, and counts them.
type distantQuorum struct {
	cluster
	refreshes atomic.Int64
}

func (q *distantQuorum) Refresh(context.Context) error {
	q.refreshes.Add(1)
	time.Sleep(40 * time.Millisecond)
	return nil
}

func distantWatcher(t *testing.T, online ...string) (*Watcher, *holder, *distantQuorum) {
	tab, quorum, h := &table{by: map[wire.ClientID]raftfsm.Route{}}, &distantQuorum{}, &holder{room: 10 * wire.MaxWatches}
	for i, id := range online {
		tab.set(id, 1, wire.Epoch(i+1))
	}
	p := New(t.Context(), Config{Table: tab, Quorum: quorum, Owner: cluster{}})
	return p.NewWatcher(h, allowAll{}), h, quorum
}

// An app may watch each contact with a call of its own, and repeats all of them after a reconnect.
func TestSingleWatchesShareTheirRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ids []string
		for i := range wire.MaxWatches {
			ids = append(ids, fmt.Sprintf("%0255d", i))
		}
		w, h, quorum := distantWatcher(t, ids...)
		for i := range ids {
			w.Watch(&wire.Frame{Type: wire.TypeWatch, IDs: ids[i : i+1]})
		}
		time.Sleep(time.Minute)
		states := h.take(0)
		if len(states) != len(ids) || !slices.Equal(h.results, slices.Repeat([]wire.Code{wire.OK}, len(ids))) {
			t.Fatalf("%d states, and the results %v", len(states), slices.Compact(h.results))
		}
		for i, f := range states {
			if f.Client != ids[i] || f.Online == 0 || f.Since == 0 {
				t.Fatalf("state %d is %+v", i, f)
			}
		}
		if n := quorum.refreshes.Load(); n > 2 {
			t.Errorf("%d refreshes, want one for the first watches and one for those that waited", n)
		}
	})
}

func TestWatchAfterUnwatchInOneBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, h, _ := distantWatcher(t, "ann")
		w.Watch(&wire.Frame{Type: wire.TypeWatch, IDs: []string{"ann"}})
		synctest.Wait() // the next frames wait for this one
		w.Watch(&wire.Frame{Type: wire.TypeWatch, IDs: []string{"bob"}})
		w.Watch(&wire.Frame{Type: wire.TypeUnwatch, IDs: []string{"ann", "bob"}})
		w.Watch(&wire.Frame{Type: wire.TypeWatch, IDs: []string{"ann"}})
		time.Sleep(time.Minute)
		states := h.take(0)
		if len(states) != 3 || states[2].Client != "ann" || states[2].Since == 0 || states[2].Since != states[0].Since {
			t.Errorf("%+v", states)
		}
		if got := w.watched(); !slices.Equal(got, []string{"ann"}) {
			t.Errorf("watches %q", got)
		}
	})
}

func TestWaitingWatchesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, h, _ := distantWatcher(t)
		large := &wire.Frame{Type: wire.TypeWatch, IDs: slices.Repeat([]string{strings.Repeat("x", 255)}, 12)}
		w.Watch(large)
		synctest.Wait()
		for range maxWaiting/wire.FrameSize(large) + 1 {
			w.Watch(large)
		}
		if code := h.lastResult(); code != wire.Overloaded {
			t.Errorf("got %v with a full queue", code)
		}
		time.Sleep(time.Minute)
		w.Watch(large)
		time.Sleep(time.Minute)
		if code := h.lastResult(); code != wire.OK {
			t.Errorf("got %v with an empty queue", code)
		}
	})
}
