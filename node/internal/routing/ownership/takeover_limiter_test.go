package ownership

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

func TestFights(t *testing.T) { synctest.Test(t, testFights) }

func testFights(t *testing.T) {
	f := newTakeoverLimiter(3, time.Second)
	f.allows.Limit = 3
	a, b, c := wire.ClientID{ID: "a"}, wire.ClientID{ID: "b"}, wire.ClientID{ID: "c"}
	count := func(id wire.ClientID) (n int) {
		for f.allow(id) {
			n++
		}
		return n
	}
	for i, x := range []struct {
		id    wire.ClientID
		later time.Duration
		want  int
	}{
		{a, 0, 3},
		{a, 999 * time.Millisecond, 0},
		{a, time.Millisecond, 1},
		{b, 0, 3},
		{a, 2 * time.Second, 2},
		{a, time.Hour, 3},
		{c, 0, 3},
		{a, 0, 0},
		// the entry of b was dropped, and its whole allowance is available again
		{b, 0, 3},
	} {
		time.Sleep(x.later)
		if got := count(x.id); got != x.want {
			t.Errorf("%d: %d takeovers, want %d", i, got, x.want)
		}
	}
	if f.exhausted(wire.ClientID{ID: "d"}) || !f.exhausted(b) {
		t.Error("exhausted")
	}
	time.Sleep(time.Second)
	if f.exhausted(b) {
		t.Error("refusals used up a part of the allowance")
	}
	for i := range 100 {
		f.allow(wire.ClientID{ID: fmt.Sprint(i)})
	}
	if n := f.allows.Len(); n > 6 {
		t.Errorf("%d ids are remembered", n)
	}
}
