package walltime

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
)

const (
	day   = 24 * time.Hour
	unset = -60 * 365 * day
	down  = time.Duration(-1)
)

func trueTime() time.Time { return time.Now().AddDate(30, 0, 0) } // virtual time begins in 2000

// voters are nodes whose machines' clocks are wrong by offsets.
type voters struct {
	offsets []time.Duration
	clocks  []*Clock
}

func (v *voters) start(i int) {
	var agreement []byte
	if former := v.clocks[i]; former != nil {
		agreement, _ = json.Marshal(former.Reading().Agreement)
	}
	v.clocks[i] = New(func() time.Time { return trueTime().Add(v.offsets[i]) })
	v.clocks[i].Load(folder{agreementFile: agreement}, trueTime().Add(max(v.offsets[i], 0)-time.Hour))
	v.clocks[i].Attach(v, v, slog.New(slog.DiscardHandler))
}

func (v *voters) LastIndex() uint64 { return uint64(time.Now().Unix()) }

func (v *voters) Voters() (all []wire.NodeID, _ error) {
	for id := range v.clocks {
		all = append(all, wire.NodeID(id))
	}
	return all, nil
}

func (v *voters) Ask(_ context.Context, id wire.NodeID, _ wire.CallKind, _, reply any) error {
	if v.offsets[id] == down {
		return errors.New("down")
	}
	*reply.(*Reading) = v.clocks[id].Reading()
	return nil
}

type folder map[datadir.Secret][]byte

func (f folder) Secret(name datadir.Secret) ([]byte, error) { return f[name], nil }

func (f folder) SetSecret(name datadir.Secret, content []byte) error {
	f[name] = content
	return nil
}

func startVoters(ctx context.Context, offsets ...time.Duration) *voters {
	v := &voters{offsets, make([]*Clock, len(offsets))}
	for i := range offsets {
		v.start(i)
	}
	for _, c := range v.clocks {
		c.compare(ctx, false)
	}
	return v
}

func TestClusterTime(t *testing.T) {
	clock.UseRuntime()
	type offsets = []time.Duration
	for _, row := range []struct {
		name         string
		first, later offsets
		restart      bool          // the first node, with the later offsets
		want         time.Duration // the error of its time
	}{
		{name: "one starts ahead", first: offsets{day, 0, 0}},
		{name: "one starts behind", first: offsets{-day, 0, 0}},
		{name: "one jumps", first: offsets{0, 0, 0}, later: offsets{day, 0, 0}},
		{name: "one jumps while another is down", first: offsets{0, 0, 0}, later: offsets{-time.Minute, 0, down}},
		{name: "one jumps while it is cut off", first: offsets{0, 0, 0}, later: offsets{day, down, down}},
		{name: "one restarts while another is down", first: offsets{0, 0, 0}, later: offsets{-time.Minute, 0, down}, restart: true},
		{name: "two start, one ahead", first: offsets{day, 0, down}},
		{name: "two start, one behind", first: offsets{-day, 0, down}},
		{name: "two start, one behind but after its last run", first: offsets{-time.Minute, 0, down}, want: -time.Minute},
		{name: "most start before their last run", first: offsets{-day, -day, 0}},
		{name: "all start before their last run", first: offsets{-day, -day, -day}, want: -time.Hour},
		{name: "alone before its last run", first: offsets{-day}, want: -time.Hour},
		{name: "and set later", first: offsets{-400 * day}, later: offsets{-day}, want: -day},
		{name: "two of five are ahead", first: offsets{day, day, 0, down, down}},
		{name: "most are not set", first: offsets{unset, unset, 0}},
		{name: "most are corrected", first: offsets{day, day, day}, later: offsets{day, 0, 0}},
		{name: "most jump", first: offsets{0, 0, 0}, later: offsets{0, day, day}, want: day},
		{name: "a small skew stays", first: offsets{time.Second, 0, 0}, want: time.Second},
		{name: "alone and not set", first: offsets{unset}, want: -time.Hour},
		{name: "alone and set later", first: offsets{unset}, later: offsets{0}},
		{name: "alone and reset", first: offsets{0}, later: offsets{unset}},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := startVoters(t.Context(), row.first...)
				time.Sleep(time.Minute)
				copy(v.offsets, row.later)
				if row.restart {
					v.start(0)
				}
				c := v.clocks[0]
				c.compare(t.Context(), false)
				if got := c.Now().Sub(trueTime()); got != row.want || !c.Settled() {
					t.Errorf("the time is wrong by %v, want %v; settled: %v", got, row.want, c.Settled())
				}
				if wrong := v.offsets[0] != row.want; wrong != (c.Problems() != nil) {
					t.Errorf("problems: %q", c.Problems())
				}
			})
		})
	}
}

func TestUndecidedDisputeBlamesNoClock(t *testing.T) {
	clock.UseRuntime()
	synctest.Test(t, func(t *testing.T) {
		v := startVoters(t.Context(), 0, -time.Minute, down)
		c := v.clocks[0]
		if got := c.Problems(); len(got) != 1 || strings.Contains(got[0], "its clock") || len(c.Corrections()) > 0 {
			t.Errorf("the problems are %q, and the corrections %v", got, c.Corrections())
		}
		v.offsets[2] = 0
		c.compare(t.Context(), false)
		if c.Problems() != nil || c.Corrections().Latest() != trueTime().UnixMilli() {
			t.Errorf("with a majority, the problems are %q, and the corrections %v", c.Problems(), c.Corrections())
		}
	})
}

func TestLastRunSurvivesAWrongClock(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, runFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	now := time.Now().Add(400 * day).Truncate(time.Minute)
	if NoteRun(dir, now); !LastRun(dir).Equal(now) {
		t.Errorf("the last run is %v, want %v", LastRun(dir), now)
	}
}

func TestJumpWaitsForTheMajority(t *testing.T) {
	clock.UseRuntime()
	synctest.Test(t, func(t *testing.T) {
		v := startVoters(t.Context(), 0, down, down)
		c := v.clocks[0]
		if c.Settle(t.Context()) {
			t.Error("one voter of three has settled the time")
		}
		v.offsets[1] = 0
		if !c.Settle(t.Context()) {
			t.Error("two voters of three have not settled the time")
		}
		v.offsets[0] = 40 * day
		if !c.Now().Equal(trueTime()) || !strings.Contains(c.Problems()[0], "40 days ahead") {
			t.Errorf("right after a jump it is %v, with the problems %q", c.Now(), c.Problems())
		}
	})
}

func TestOneClockThatIsAheadHasPassedNothing(t *testing.T) {
	clock.UseRuntime()
	const little = 4 * time.Second // within the tolerance
	type offsets = []time.Duration
	for _, row := range []struct {
		name         string
		first, later offsets
		restart      bool // the first node, with the later offsets
	}{
		{name: "its own", first: offsets{little, 0, 0}},
		{name: "its own, by much", first: offsets{day, 0, 0}},
		{name: "its own, while a node is down", first: offsets{little, 0, down}},
		{name: "another one, while a node is down", first: offsets{0, little, down}},
		{name: "two of five", first: offsets{little, little, 0, 0, 0}},
		{name: "it jumps while the node is cut off", first: offsets{0, 0, 0}, later: offsets{little, down, down}},
		{name: "the time comes from it", first: offsets{0, little, 0}, later: offsets{day, little, down}, restart: true},
		{name: "one is far behind", first: offsets{0, 0, 0}, later: offsets{0, -day, down}},
	} {
		synctest.Test(t, func(t *testing.T) {
			v := startVoters(t.Context(), row.first...)
			copy(v.offsets, row.later)
			if row.restart {
				v.start(0)
				if passed := v.clocks[0].Passed(); !passed.IsZero() {
					t.Errorf("%s: %v has passed before any comparison", row.name, passed)
				}
			}
			time.Sleep(time.Minute)
			v.clocks[0].compare(t.Context(), false)
			if off := v.clocks[0].Passed().Sub(trueTime()); off != 0 {
				t.Errorf("%s: the time that has passed is off by %v", row.name, off)
			}
		})
	}
}
