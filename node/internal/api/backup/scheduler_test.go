package backup

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

const (
	period = 10 * time.Minute
	keep   = 3
	upload = 40 * time.Second
)

func TestMain(m *testing.M) {
	clock.UseRuntime()
	m.Run()
}

// cluster has the nodes 1 to 3, in virtual time.
type cluster struct {
	t      *testing.T
	places [4]*place
	stops  [4]func()
	dirs   [4]folder
	change func(*SchedulerConfig) // may be nil
	older  wire.NodeID            // runs a release without automatic backups

	mu         sync.Mutex
	running    [4]*Scheduler
	made       int
	skew       time.Duration
	generation uint16
}

type place struct {
	*cluster
	has     []time.Time
	full    bool
	listErr error
	forked  bool
}

func (p *place) MarkFork(context.Context, string) error {
	p.locked(func() { p.forked = true })
	return nil
}

func (p *place) List(context.Context, string) (has []time.Time, err error) {
	p.locked(func() { has, err = slices.Clone(p.has), p.listErr })
	return has, err
}

func (p *place) Save(ctx context.Context, _ string, at time.Time, _ io.Reader, _ int64) error {
	ended := clock.Sleep(ctx, upload)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.full || !ended {
		return errors.New("no space left")
	}
	p.has = append(p.has, at)
	p.made++
	return nil
}

func (p *place) Remove(_ context.Context, _ string, at time.Time) error {
	p.locked(func() { p.has = slices.DeleteFunc(p.has, at.Equal) })
	return nil
}

func (c *cluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *cluster) node(id wire.NodeID) (s *Scheduler) {
	c.locked(func() { s = c.running[id] })
	return s
}

// member is one node of the cluster.
type member struct {
	*cluster
	self wire.NodeID
}

func (m member) Now() (now time.Time) {
	m.locked(func() { now = time.Now().Add(m.skew) })
	return now
}

func (m member) Generation() (g uint16) {
	m.locked(func() { g = m.generation })
	return g
}

func (member) Ready() bool { return true }

func (member) Backup(context.Context) (io.ReadCloser, int64, error) { return io.NopCloser(nil), 0, nil }

func (m member) Peers() map[wire.NodeID]bool {
	up := map[wire.NodeID]bool{1: m.node(1) != nil, 2: m.node(2) != nil, 3: m.node(3) != nil}
	delete(up, m.self)
	return up
}

func (m member) Exchange(ctx context.Context, to wire.NodeID, own Report) (Report, error) {
	peer := m.node(to)
	if peer == nil {
		return Report{}, errors.New("down")
	}
	if to == m.older {
		return Report{}, wire.Errorf(wire.Refused, "unknown kind of call")
	}
	theirs, err := peer.Answer(ctx, m.self, &own)
	return *theirs, err
}

func (c *cluster) config(self wire.NodeID) SchedulerConfig {
	return SchedulerConfig{
		Every: period, Keep: keep, Self: self, Folder: &c.dirs[self], Log: slog.New(slog.DiscardHandler), Node: member{c, self},
	}
}

func (c *cluster) start(ids ...wire.NodeID) {
	for _, id := range ids {
		cfg := c.config(id)
		if c.places[id] != nil {
			cfg.Place, cfg.Forks = c.places[id], c.places[id]
		}
		if c.change != nil {
			c.change(&cfg)
		}
		s := NewScheduler(cfg)
		c.locked(func() { c.running[id] = s })
		ctx, cancel := context.WithCancel(c.t.Context())
		c.stops[id] = cancel
		go s.Run(ctx)
	}
}

func (c *cluster) stop(ids ...wire.NodeID) {
	for _, id := range ids {
		c.stops[id]()
		c.locked(func() { c.running[id] = nil })
	}
	synctest.Wait()
}

// after lets time pass, and expects so many backups since the beginning.
func (c *cluster) after(d time.Duration, want int) {
	c.t.Helper()
	time.Sleep(d)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.made != want {
		c.t.Fatalf("%d backups were made, want %d", c.made, want)
	}
}

func (c *cluster) expectKept(want int) {
	c.t.Helper()
	if has, _ := c.places[1].List(c.t.Context(), ""); len(has) != want {
		c.t.Fatalf("the place has %v, want %d backups", has, want)
	}
}

func (c *cluster) setFull(full bool, ids ...wire.NodeID) {
	for _, id := range ids {
		c.locked(func() { c.places[id].full = full })
	}
}

func withBothPlaces(t *testing.T, story func(*cluster)) {
	for _, kind := range []string{"shared", "local"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &cluster{t: t}
				for id := range c.places {
					if c.places[id] = (&place{cluster: c}); kind == "shared" {
						c.places[id] = c.places[0]
					}
				}
				story(c)
			})
		})
	}
}

func TestOneBackupInEachPeriod(t *testing.T) {
	withBothPlaces(t, func(c *cluster) {
		c.start(1, 2, 3)
		c.after(4*period+period/2, 5)
		c.expectKept(keep)

		c.stop(1, 2, 3) // the node that has the backups returns last
		c.start(2, 3)
		c.after(20*time.Second, 5)
		c.start(1)
		c.after(time.Minute, 5)

		c.stop(1)
		c.after(2*time.Minute, 5)
		c.after(period/2, 6)
		c.start(1)
		c.after(2*time.Minute, 6)
		c.after(period, 7)
	})
}

func TestAnotherNodeRepeatsAnInterruptedBackup(t *testing.T) {
	withBothPlaces(t, func(c *cluster) {
		c.start(1, 2, 3)
		c.after(upload*3/4, 0)
		c.stop(1)
		c.after(upload/2, 0)
		c.start(1) // while the other one is at work
		c.after(period/2, 1)
	})
}

func TestOneWorkingPlaceIsEnough(t *testing.T) {
	withBothPlaces(t, func(c *cluster) {
		c.places[1], c.places[2] = nil, &place{cluster: c, full: true}
		c.start(1, 2, 3)
		c.after(period+period/2, 2)
		if st := c.node(2).Status(); len(st.Problems) != 0 || len(st.Hints) != 1 {
			c.t.Errorf("the node with the full folder reports %+v", st)
		}
	})
}

func TestBriefOutageRevivesNoFormerFailure(t *testing.T) {
	withBothPlaces(t, func(c *cluster) {
		c.places[2] = &place{cluster: c, full: true}
		c.start(2, 3)
		c.after(period/2, 1)
		c.start(1) // node 2 gets no further turn
		c.after(period, 2)
		c.locked(func() { c.places[2].listErr = errors.New("unreachable") })
		c.after(period, 3)
		c.locked(func() { c.places[2].listErr = nil })
		c.after(period/3, 3)
		if st := c.node(2).Status(); len(st.Problems)+len(st.Hints) > 0 {
			c.t.Errorf("%+v", st)
		}
	})
}

func TestFailuresDeleteNothingAndAreReported(t *testing.T) {
	withBothPlaces(t, func(c *cluster) {
		c.start(1, 2, 3)
		c.after(2*period+period/2, keep)
		c.setFull(true, 1, 2, 3)
		c.after(2*period, keep)
		c.expectKept(keep)
		st := c.node(3).Status()
		text := strings.Join(st.Problems, " ")
		if !st.Overdue || !strings.Contains(text, "overdue") || !strings.Contains(text, "no space") {
			c.t.Fatalf("%+v", st)
		}
		c.setFull(false, 1, 2, 3)
		c.after(period/2, keep+1)
		for id := range wire.NodeID(3) {
			if st := c.node(id + 1).Status(); st.Overdue || len(st.Problems) > 0 {
				c.t.Errorf("%+v", st)
			}
		}
	})
}

func TestWrongClocksNeitherStopNorPushOutBackups(t *testing.T) {
	withBothPlaces(t, func(c *cluster) {
		c.start(1, 2, 3)
		c.after(period/2, 1)
		c.locked(func() { c.skew = 1000 * time.Hour })
		c.after(period/2, 2)
		c.locked(func() { c.skew = -1000 * time.Hour })
		c.after(4*period+period/2, 7)
		c.expectKept(2 + keep)
	})
}

func TestBackupFollowsARestore(t *testing.T) {
	withBothPlaces(t, func(c *cluster) {
		c.start(1, 2, 3)
		c.after(2*time.Minute, 1)
		c.locked(func() { c.generation = 100 })
		c.after(afterRestore, 1)
		c.after(period/2, 2)
	})
}
