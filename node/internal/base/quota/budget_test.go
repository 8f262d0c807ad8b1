package quota

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const size = 64 * Small

// fits reports whether n bytes are free, in virtual time.
func fits(t *testing.T, b *Budget, n int) bool {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	share, err := b.Take(ctx, n)
	share.Release()
	return !errors.Is(err, ErrNoRoom)
}

func TestShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(size)
		huge, err := b.Take(t.Context(), 10*size)
		if err != nil || !fits(t, b, size/4) || fits(t, b, size/4+1) {
			t.Fatalf("a call beyond the budget must leave a quarter: %v", err)
		}
		rest, _ := b.Take(t.Context(), size/4)
		if !fits(t, b, Small) || fits(t, b, Small+1) {
			t.Error("only small calls may pass a budget that is used up")
		}
		huge.Keep(size / 4)
		if !fits(t, b, size/2) || fits(t, b, size/2+1) {
			t.Error("Keep must free the difference")
		}
		huge.Release()
		huge.Release()
		rest.Release()
		if b.free.Used() != 0 {
			t.Error("something is still held")
		}
	})
}

func TestReadJSON(t *testing.T) {
	const limit = 4 * Small
	for _, n := range []int{0, 10, Small/copies - 1, Small / copies, Small, limit, limit + 1} {
		for _, length := range []int64{int64(n), -1} {
			text, want := strings.Repeat("x", n), min(n, limit)
			got, share, err := NewBudget(size).ReadJSON(t.Context(), strings.NewReader(text), length, limit, nil)
			if err != nil || string(got) != text[:want] {
				t.Errorf("%d bytes, announced as %d: got %d, %v", n, length, len(got), err)
			}
			if held := share.bytes; held > copies*want || held < copies*want && copies*want > Small {
				t.Errorf("%d bytes, announced as %d: the share has %d", n, length, held)
			}
		}
	}
}
