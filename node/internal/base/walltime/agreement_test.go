package walltime

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"imroute/node/internal/base/clock"
)

// boot starts the voters anew with these clocks, and lets them compare.
func (v *voters) boot(t *testing.T, offsets ...time.Duration) {
	copy(v.offsets, offsets)
	for i := range offsets {
		v.start(i)
	}
	v.compareAll(t)
}

func (v *voters) compareAll(t *testing.T) {
	for i, c := range v.clocks {
		if v.offsets[i] != down {
			c.compare(t.Context(), false)
		}
	}
}

// The outage lasts 50 minutes, so the last run of the test's voters disproves no clock that has missed it.
func TestCorrectionShiftsOnlyWrongStamps(t *testing.T) {
	clock.UseRuntime()
	const outage, period = 50 * time.Minute, 5 * time.Minute
	const slow = time.Second - outage
	type offsets = []time.Duration
	for _, row := range []struct {
		name            string
		before, after   offsets
		restart         bool // while the time is wrong
		ends, isDeleted bool // what was stamped before the outage
	}{
		{"one has no battery", offsets{0, 0, 0}, offsets{0, down, slow}, false, true, true},
		{"seen from that one", offsets{0, 0, 0}, offsets{slow, 0, down}, false, true, true},
		{"and both restart", offsets{0, 0, 0}, offsets{0, down, slow}, true, true, true},
		{"it was switched off earlier", offsets{0, 0, 0}, offsets{0, down, slow - time.Minute}, false, true, true},
		{"two of five", offsets{0, 0, 0, 0, 0}, offsets{slow, slow, 0, down, down}, false, true, true},
		{"one is ahead", offsets{0, 0, 0}, offsets{day, 0, down}, false, true, true},
		{"no clock has the right time", offsets{0, 0, 0}, offsets{slow, slow + time.Minute, down}, false, true, false},
		{"most confirm the wrong time", offsets{0, 0, 0}, offsets{slow, slow, down}, false, false, false},
		{"an agreement that was ahead", offsets{day, day, day}, offsets{0, down, slow}, true, false, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := startVoters(t.Context(), row.before...)
				old := v.clocks[0].Now()
				time.Sleep(outage)
				v.boot(t, row.after...)
				fresh := v.clocks[0].Now()
				if time.Sleep(time.Minute); row.restart {
					v.boot(t, row.after...)
				}
				clear(v.offsets)
				v.compareAll(t)
				v.compareAll(t)
				for i, c := range v.clocks {
					all, now := c.Corrections(), c.Now()
					left := func(stamp time.Time) time.Duration {
						return time.UnixMilli(all.Deadline(stamp.UnixMilli(), stamp.Add(period).UnixMilli())).Sub(now)
					}
					if left(fresh) != period-time.Minute || fresh.Before(all.Cutoff(now, period)) {
						t.Errorf("node %d: a new stamp has %v left after %v", i, left(fresh), all)
					}
					if deleted := old.Before(all.Cutoff(now, period)); left(old) < 0 != row.ends || deleted != row.isDeleted {
						t.Errorf("node %d: an old stamp has %v left after %v; deleted: %v", i, left(old), all, deleted)
					}
					if restarts := all.Restart(old.UnixMilli()) != old.UnixMilli(); restarts && row.isDeleted {
						t.Errorf("node %d: an old session begins anew after %v", i, all)
					}
				}
			})
		})
	}
}

func TestStampsOfASlowMajorityAreShiftedAfterARestart(t *testing.T) {
	clock.UseRuntime()
	synctest.Test(t, func(t *testing.T) {
		const slow = -50 * time.Minute
		v := startVoters(t.Context(), slow, slow, 0)
		stamp := v.clocks[0].Now()
		time.Sleep(time.Minute)
		v.boot(t, slow, down, 0)
		v.offsets[0] = 0
		v.compareAll(t)
		c := v.clocks[0]
		if all := c.Corrections(); !c.Now().Equal(trueTime()) || stamp.Before(all.Cutoff(c.Now(), 2*time.Minute)) {
			t.Errorf("at %v, a stamp of a minute ago is deleted after %v", c.Now(), all)
		}
	})
}

func TestLaterAgreementWins(t *testing.T) {
	for _, row := range []struct{ a, b, want agreement }{
		{agreement{1, 900, 0, false}, agreement{2, 100, 0, false}, agreement{2, 100, 0, false}},       // the time went back
		{agreement{1, 100, 110, false}, agreement{2, 500, 0, false}, agreement{2, 500, 0, false}},     // the guess is outdated
		{agreement{1, 100, 110, false}, agreement{2, 105, 120, false}, agreement{2, 105, 110, false}}, // it has followed both
	} {
		if ab, ba := row.a.merge(row.b), row.b.merge(row.a); ab != row.want || ba != row.want {
			t.Errorf("%v and %v give %v and %v, want %v", row.a, row.b, ab, ba, row.want)
		}
	}
}

func TestFrozenAgreement(t *testing.T) {
	const sample = "../../../../testdata/formats/8/agreed-time/"
	frozen, err := os.ReadFile(sample + "agreed-time.json")
	if got := decodeAgreement(frozen); err != nil || got != (agreement{7, 8 * hour, 9 * hour, false}) {
		t.Errorf("the agreement is %v: %v", got, err)
	}
	frozen, err = os.ReadFile(sample + "corrections.json")
	if got := decodeCorrections(frozen); err != nil || !slices.Equal(got, Corrections{{10 * hour, 100 * hour, 9 * hour, true}}) {
		t.Errorf("the corrections are %v: %v", got, err)
	}
}
