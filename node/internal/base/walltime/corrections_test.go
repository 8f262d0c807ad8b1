package walltime

import (
	"context"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"imroute/node/internal/base/clock"
)

const hour = int64(time.Hour / time.Millisecond)

// twoJumps skip 90 hours, and later 2.
var twoJumps = Corrections{{From: 10 * hour, To: 100 * hour}, {From: 110 * hour, To: 112 * hour}}

func TestDeadline(t *testing.T) {
	for _, row := range []struct {
		name             string
		start, end, want int64 // in hours
	}{
		{"never", 9, 0, 0},
		{"over before the jump", 8, 9, 9},
		{"passed by the jump", 9, 12, 102},
		{"longer than both jumps", 9, 209, 301},
		{"stamped before the time went back", 50, 53, 103},
		{"between the jumps", 109, 111, 113},
		{"after the jumps", 113, 114, 114},
		{"stamped behind the store's position", 99, 12, 102},
		{"unknown start after the jumps", 1000, 114, 114},
	} {
		if got := twoJumps.Deadline(row.start*hour, row.end*hour); got != row.want*hour {
			t.Errorf("%s: ends at hour %d, want %d", row.name, got/hour, row.want)
		}
	}
}

func TestCutoff(t *testing.T) {
	for age, want := range map[int64]int64{1: 114, 5: 108, 15: 8} {
		if got := twoJumps.Cutoff(time.UnixMilli(115*hour), time.Duration(age)*time.Hour).UnixMilli(); got != want*hour {
			t.Errorf("older than %d hours is what precedes hour %d, want %d", age, got/hour, want)
		}
	}
}

func TestCorrectionsAreSharedAndTakenBack(t *testing.T) {
	clock.UseRuntime()
	synctest.Test(t, func(t *testing.T) {
		v := startVoters(t.Context(), 0, 0, 0)
		compare := func(nodes ...int) {
			for _, i := range nodes {
				time.Sleep(time.Second)
				v.clocks[i].compare(t.Context(), false)
			}
		}
		copy(v.offsets, []time.Duration{day, day, day})
		v.start(2) // it does not see the jump
		compare(0, 1, 2)
		want := v.clocks[0].Corrections()
		for i, c := range v.clocks {
			if got := c.Corrections(); len(got) != 1 || !slices.Equal(got, want) || got[0].To-got[0].From != 24*hour {
				t.Errorf("node %d knows %v, and the first one %v", i, got, want)
			}
		}
		clear(v.offsets)
		if compare(0); len(v.clocks[0].Corrections()) > 0 {
			t.Errorf("after the time went back, the corrections are %v", v.clocks[0].Corrections())
		}
	})
}

func TestFrozenCorrections(t *testing.T) {
	frozen, err := os.ReadFile("../../../../testdata/formats/8/corrections/corrections.json")
	if got := decodeCorrections(frozen); err != nil || !slices.Equal(got, twoJumps) {
		t.Errorf("the corrections are %v: %v", got, err)
	}
}

func TestCorrectionsAreSaved(t *testing.T) {
	clock.UseRuntime()
	synctest.Test(t, func(t *testing.T) {
		v := startVoters(t.Context(), 0)
		c := v.clocks[0]
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		v.offsets[0] = day
		c.Run(ctx)
		saved, _ := c.folder.Secret(correctionsFile)
		if got := decodeCorrections(saved); len(got) != 1 || !slices.Equal(got, c.Corrections()) {
			t.Errorf("%s is saved of %v", saved, c.Corrections())
		}
	})
}

// Whatever a file has, the node uses only corrections that are in order and in the past.
func FuzzCorrections(f *testing.F) {
	f.Add([]byte(`[{"from":5,"to":9},{"from":1,"to":6},{"from":7,"to":2},{"from":10,"to":99999999}]`))
	f.Fuzz(func(t *testing.T, saved []byte) {
		var last int64
		for _, c := range decodeCorrections(saved).merge(nil, time.UnixMilli(hour)) {
			if c.From < last || c.To <= c.From || c.To > 2*hour {
				t.Fatalf("%+v follows a jump to %d", c, last)
			}
			last = c.To
		}
	})
}

func TestSmallStepBackKeepsTheRestOfAJump(t *testing.T) {
	jump := Corrections{{From: hour, To: 1000 * hour}}
	now := time.UnixMilli(999 * hour)
	if got := jump.merge(jump, now); len(got) != 1 || got[0] != (Correction{From: hour, To: 999 * hour}) {
		t.Errorf("the node's own jump: %v", got)
	}
	if got := Corrections(nil).merge(jump, now); len(got) != 0 {
		t.Errorf("a jump that the node has not made: %v", got)
	}
}
