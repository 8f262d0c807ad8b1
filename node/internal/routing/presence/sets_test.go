package presence

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"imroute/mesh/wire"
)

// sink is a holder that keeps nothing.
type sink struct {
	Observer
	id string
}

func (s sink) Client() wire.ClientID                  { return wire.ClientID{ID: s.id} }
func (sink) Presence(*wire.Frame) bool                { return true }
func (sink) Result(uint64, wire.Code, string, string) {}

func liveBytes() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func TestBytesOfAWatcher(t *testing.T) {
	const users, friends = 100, 500
	for _, c := range []struct {
		name, list string
		ids        int // that all users watch together
		limit      int
	}{
		{"by id", "", 2 * friends, 16 << 10},
		{"by list", wire.FriendsList, 2 * friends, 20 << 10},
		{"no friend in common", "", users * friends, 128 << 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			drawn := 0
			draw := func() (ids []string) {
				for range friends {
					ids = append(ids, fmt.Sprint("user-", drawn%c.ids))
					drawn++
				}
				return ids
			}
			p := New(t.Context(), Config{
				Table:   &table{},
				Quorum:  cluster{},
				Friends: func(context.Context, wire.ClientID) ([]string, error) { return draw(), nil },
			})
			before := liveBytes()
			var watchers []*Watcher
			for i := range users {
				w := p.NewWatcher(sink{id: fmt.Sprint("user-", i)}, allowAll{})
				watchers = append(watchers, w)
				if c.list != "" {
					w.Watch(&wire.Frame{Type: wire.TypeWatch, To: c.list})
				} else {
					for ids := range slices.Chunk(draw(), 64) {
						w.Watch(&wire.Frame{Type: wire.TypeWatch, IDs: ids})
					}
				}
				synctest.Wait()
			}
			each := (liveBytes() - before) / users
			t.Logf("%s: %d bytes", c.name, each)
			if told := p.stats.Told.Load(); each > c.limit || told != users*friends {
				t.Errorf("%s: %d states, and %d bytes for each watcher; want %d bytes at most", c.name, told, each, c.limit)
			}
			for _, w := range watchers {
				w.End()
			}
			p.work.Wait()
			if left := p.stats.Watched.Load(); left != 0 {
				t.Errorf("%s: %d ids are still watched", c.name, left)
			}
		})
	}
}

func TestWatcherSetGrowsAndShrinks(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var set watcherSet
	var want []*Watcher
	for _, size := range []int{10, 2 * manyWatchers, manyWatchers - 1, manyWatchers + 9, 5, manyWatchers + 1, 0} {
		for len(want) < size {
			want = append(want, &Watcher{})
			set.add(want[len(want)-1])
		}
		for len(want) > size {
			i := random.IntN(len(want))
			set.remove(want[i])
			want = slices.Delete(want, i, i+1)
		}
		if len(set.all) != size || slices.ContainsFunc(want, func(w *Watcher) bool { return !slices.Contains(set.all, w) }) {
			t.Fatalf("at size %d, the set has the wrong watchers", size)
		}
	}
}
