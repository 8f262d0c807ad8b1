package backup

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/node/datadir"
)

// folder is used by one node at a time.
type folder struct {
	record []byte
	birth  time.Time
	moved  bool

	upgraded bool
}

func (f *folder) Birth() time.Time { return f.birth }
func (f *folder) Moved() bool      { return f.moved }

func (f *folder) Upgraded() bool { return f.upgraded }

func (f *folder) Secret(datadir.Secret) ([]byte, error) {
	if f.record == nil {
		return nil, datadir.ErrMissing
	}
	return f.record, nil
}

func (f *folder) SetSecret(_ datadir.Secret, content []byte) error {
	f.record = content
	return nil
}

// alone runs a story with a cluster of one node.
func alone(t *testing.T, story func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t}
		c.places[1], c.dirs[1].birth = &place{cluster: c}, time.Now()
		story(c)
	})
}

// expectHint expects one hint of node 1 with this text, or none for "".
func (c *cluster) expectHint(text string) {
	c.t.Helper()
	if hints := c.node(1).Status().Hints; len(hints) != min(len(text), 1) || !strings.Contains(strings.Join(hints, ""), text) {
		c.t.Fatalf("the hints are %q, want %q", hints, text)
	}
}

func TestCopyDeletesNoBackupOfTheOriginal(t *testing.T) {
	for name, change := range map[string]func(*cluster){
		"copied":            func(c *cluster) { c.dirs[1].birth = time.Now() },
		"copied from 0.5.0": func(c *cluster) { c.dirs[1] = folder{birth: time.Now()} },
		"copied long ago":   func(c *cluster) { c.dirs[1] = folder{birth: c.dirs[1].birth, moved: true} },
		"recovered clone":   func(c *cluster) { c.change = func(cfg *SchedulerConfig) { cfg.Recovery = 1 } },
	} {
		t.Run(name, func(t *testing.T) {
			alone(t, func(real *cluster) {
				real.start(1)
				real.after(2*period+period/2, keep)
				real.stop(1)
				if real.places[1].forked {
					real.t.Fatal("the original has marked its own backups as forked")
				}
				originals, _ := real.places[1].List(t.Context(), "")

				rehearsal := &cluster{t: real.t, places: real.places, dirs: real.dirs}
				change(rehearsal)
				rehearsal.start(1)
				real.after(5*period, keep+5)
				real.locked(func() {
					if !real.places[1].forked {
						real.t.Error("a restore could take a backup of the copy unasked")
					}
				})
				if has, _ := real.places[1].List(t.Context(), ""); len(has) != 2*keep || !slices.Equal(has[:keep], originals) {
					real.t.Fatalf("the place has %v, and had %v", has, originals)
				}
				rehearsal.expectHint("does not delete them")
				rehearsal.stop(1)

				real.start(1) // the copy's backups put off none of its own, and push none out
				real.after(2*time.Minute, keep+6)
				real.expectKept(2 * keep)
				real.expectHint("that it has not made")
			})
		})
	}
}

func TestBackupsOfAnEarlierReleaseAreRotated(t *testing.T) {
	alone(t, func(c *cluster) {
		c.start(1)
		c.after(2*period+period/2, keep)
		c.stop(1)
		c.dirs[1].record = nil
		c.start(1)
		c.after(2*period, keep+2)
		c.expectKept(keep)
		c.expectHint("")
	})
}

func TestBackupsOfARollbackAreRotated(t *testing.T) {
	alone(t, func(c *cluster) {
		c.start(1)
		c.after(period/2, 1)
		c.stop(1)
		stale := c.dirs[1].record
		c.start(1)
		c.after(2*period, keep)
		c.stop(1)
		c.dirs[1].record, c.dirs[1].upgraded = stale, true
		c.start(1)
		c.after(2*period, keep+2)
		c.expectKept(keep)
		c.expectHint("")
	})
}

func TestNewNodeLearnsWhichBackupsAreOurs(t *testing.T) {
	alone(t, func(c *cluster) {
		c.places[2] = c.places[1]
		c.start(2)
		c.after(2*period+period/2, keep)
		c.dirs[1].birth = time.Now()
		c.start(1)
		c.after(time.Minute, keep)
		c.stop(2)
		c.after(2*period, keep+2)
		c.expectKept(keep)
		c.expectHint("")
	})
}

func TestKeepAll(t *testing.T) {
	alone(t, func(c *cluster) {
		const periods, every = recentTimes + 5, 2 * time.Minute
		c.change = func(cfg *SchedulerConfig) { cfg.KeepAll, cfg.Every = true, every }
		c.start(1)
		c.after(periods*every+every*3/4, periods+1)
		c.expectKept(periods + 1)
		c.expectHint("")
	})
}

func TestHintsOfBackupsThatEnd(t *testing.T) {
	alone(t, func(c *cluster) {
		c.start(1)
		c.after(period/2, 1)
		c.stop(1)
		mounted := c.places[1]

		c.places[1] = &place{cluster: c}
		c.start(1)
		c.after(period/2, 2)
		c.expectHint("not mounted")
		c.stop(1)

		c.places[1] = nil
		c.start(1)
		c.after(period, 2)
		c.expectHint("backups have stopped")
		c.places[2] = mounted
		c.start(2)
		c.after(period/2, 3)
		c.expectHint("")
	})
}

// TestRecordIsFrozen: data folders have such files.
func TestRecordIsFrozen(t *testing.T) {
	const sample = `{"origin":{"birth":100,"recovery":2},"since":200,"adopts":true,"made":[300,400],"stored":400}`
	r := loadRecord(&folder{record: []byte(sample), birth: time.Unix(100, 0)}, 2)
	if r.Since != 200 || !r.Adopts || !slices.Equal(r.Made, []int64{300, 400}) || r.Stored != 400 {
		t.Errorf("read as %+v", r)
	}
}

func FuzzRecord(f *testing.F) {
	f.Add([]byte(`{"since":2,"made":[4,3]}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		r := loadRecord(&folder{record: content}, 0)
		if r.add(7); !slices.IsSorted(r.Made) || !r.has(7) {
			t.Errorf("read as %+v", r)
		}
	})
}
