package store

import (
	"testing"
	"time"

	"imroute/mesh/wire"
)

func TestNextTimeline(t *testing.T) {
	now := time.UnixMicro(1_800_000_000_000_000)
	clock, hour := At(now.UnixMicro()), At(time.Hour.Microseconds())
	for name, test := range map[string]struct {
		last, used At
		generation uint16
		want       At
	}{
		"the clock decides":         {last: 7, want: clock},
		"an earlier generation":     {last: At(wire.MakeEpoch(100, 7)), generation: 100, want: At(wire.MakeEpoch(100, 0)) + clock},
		"the same moment":           {last: clock, want: clock + 3},
		"the clock is behind":       {last: clock + hour, want: clock + 2*hour + 3},
		"behind the replaced store": {last: 7, used: clock + hour, want: clock + 2*hour + 3},
	} {
		got := Timeline{}.Next(test.last, test.used, test.generation, now, true)
		if got.From != test.want || got.Seq != Seq(test.want) || got.After != test.last {
			t.Errorf("%s: %+v, want it to begin at %d", name, got, test.want)
		}
	}
}
