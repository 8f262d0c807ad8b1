package work

import (
	"errors"
	"runtime"
	"slices"
	"sync"
	"testing"
	"weak"
)

func TestQueue(t *testing.T) {
	var group Group
	var got [][]int
	started, goOn := make(chan struct{}), make(chan struct{})
	q := &Queue[int]{Group: &group, Limit: 3, Batch: 2, Do: func(items []int) {
		if got = append(got, items); len(got) == 1 {
			close(started)
			<-goOn
		}
	}}
	for i := range 5 {
		var want error
		if i == 4 { // one is being worked on, three wait
			want = ErrFull
		}
		if err := q.Add(i); !errors.Is(err, want) {
			t.Fatalf("item %d: %v, want %v", i, err, want)
		}
		if i == 0 {
			<-started
		}
	}
	close(goOn)
	group.Wait()
	if want := [][]int{{0}, {1, 2}, {3}}; !slices.EqualFunc(got, want, slices.Equal[[]int]) {
		t.Errorf("got %v, want %v", got, want)
	}
	if err := q.Add(5); !errors.Is(err, ErrClosed) {
		t.Errorf("after the group was waited for: %v", err)
	}
	if group.Go(func() { t.Error("runs after Wait") }) {
		t.Error("Go started something after Wait")
	}
}

// TestQueueKeepsOrder: many goroutines add, the queue runs dry in between, and every item arrives
// once.
func TestQueueKeepsOrder(t *testing.T) {
	const adders, each = 8, 2000
	var group Group
	var last [adders]int // read by one goroutine at a time, else the race detector objects
	q := &Queue[[2]int]{Group: &group, Limit: adders * each, Batch: 16, Do: func(items [][2]int) {
		for _, it := range items {
			if last[it[0]]++; last[it[0]] != it[1] {
				t.Errorf("adder %d: item %d in place %d", it[0], it[1], last[it[0]])
			}
		}
	}}
	var wg sync.WaitGroup
	for a := range adders {
		wg.Go(func() {
			for i := range each {
				if err := q.Add([2]int{a, i + 1}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	group.Wait()
	for a, n := range last {
		if n != each {
			t.Errorf("adder %d: %d of %d items arrived", a, n, each)
		}
	}
}

func TestBusyQueueForgetsDoneItems(t *testing.T) {
	type payload = [1024]byte
	const items = 100
	var group Group
	var done []weak.Pointer[payload]
	kept := make(chan int)
	q := &Queue[*payload]{Group: &group, Limit: 2 * items, Batch: 1}
	q.Do = func(batch []*payload) {
		if len(done) == 0 {
			for range items {
				_ = q.Add(new(payload))
			}
		}
		if len(done) == items/2 {
			runtime.GC()
			kept <- len(slices.DeleteFunc(slices.Clone(done), func(p weak.Pointer[payload]) bool { return p.Value() == nil }))
		}
		done = append(done, weak.Make(batch[0]))
	}
	if err := q.Add(new(payload)); err != nil {
		t.Fatal(err)
	}
	if n := <-kept; n > 0 {
		t.Errorf("%d items are still in memory", n)
	}
	group.Wait()
}
