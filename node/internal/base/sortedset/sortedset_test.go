package sortedset

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"imroute/testdata/kit/seed"
)

func TestSetFollowsAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 1))
	name := func() string { return strconv.Itoa(random.IntN(50)) }
	model, loads := map[string]bool{}, 0
	s := New(func() ([]string, error) {
		if loads++; loads == 1 {
			return nil, errors.New("unreadable")
		}
		return slices.Collect(maps.Keys(model)), nil
	})
	if _, _, err := s.After(""); err == nil {
		t.Error("a failed load was not reported")
	}
	for range 500 {
		for range random.IntN(8) {
			changed, in := name(), random.IntN(3) > 0
			if model[changed] = true; !in {
				delete(model, changed)
			}
			s.Note(changed, in)
		}
		after := name()
		want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(n string) bool { return n <= after })
		if got, total, err := s.After(after); err != nil || total != len(model) || !slices.Equal(got, want) {
			t.Fatalf("after %s: %v of %d, %v; want %v of %d", after, got, total, err, want, len(model))
		}
	}
	if loads != 2 {
		t.Errorf("%d loads, want one that fails and one that succeeds", loads)
	}
}

func TestUnreadSetIsNotWorthKeeping(t *testing.T) {
	s := New(func() ([]string, error) { return nil, nil })
	for i := range minBacklog + 1 {
		if got := s.Note(strconv.Itoa(i), true); got != (i < minBacklog) {
			t.Fatalf("change %d: %v", i, got)
		}
	}
}
