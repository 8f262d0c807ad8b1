// Package autobackup makes one backup of the cluster in each period, and deletes the oldest ones.
//
// The backups themselves are the only record of when the last one was made. Each node lists its own
// place, which it may or may not share with others, and the nodes exchange what they found. Some
// nodes may have no place at all, so the leader has no special role.
package autobackup

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/base/backoff"
)

// Place is node.BackupPlace.
type Place interface {
	List(ctx context.Context, cluster string) ([]time.Time, error)
	Save(ctx context.Context, cluster string, at time.Time, backup io.Reader, size int64) error
	Remove(ctx context.Context, cluster string, at time.Time) error
}

// Config is what a Scheduler works with. Every field but Place is required.
type Config struct {
	Place Place // nil: this node makes no backups
	Every time.Duration
	Keep  int

	Self    wire.NodeID
	Name    string // of this node
	Cluster string
	Log     *slog.Logger

	Now        func() time.Time // the cluster's time
	Ready      func() bool      // whether the node has a lease, and knows the cluster's time
	Generation func() uint16
	Peers      func() map[wire.NodeID]bool // the other members, and whether each is up
	// Exchange calls Scheduler.Answer of a peer.
	Exchange func(context.Context, wire.NodeID, Report) (Report, error)
	Backup   func(context.Context) (io.ReadCloser, int64, error)
}

const (
	tick        = time.Second
	listEvery   = 10 * time.Minute // while no backup is due
	listTimeout = time.Minute
	// afterRestore is the time from a new generation to its first backup. The restore has ended by then.
	afterRestore = 2 * time.Minute
	// clockSlack is how far a time may be ahead before it counts as the work of a wrong clock.
	clockSlack = 30 * time.Second
)

// Scheduler is one node's part. Its methods are safe for concurrent use.
type Scheduler struct {
	cfg Config

	// owned by Run
	generation uint16
	extra      time.Time     // when the first backup of this generation is due
	readyAt    time.Duration // by clock.Now, like the next two
	listedAt   time.Duration
	silentAt   time.Duration // since when a due backup waits for a silent peer; 0: it does not

	mu       sync.Mutex
	own      Report
	peers    map[wire.NodeID]Report
	firstTry time.Duration // by clock.Now; 0: not yet
	listErr  error
	saveErr  error
	failures uint64
}

// New returns a Scheduler, which makes backups while Run runs.
func New(cfg Config) *Scheduler {
	return &Scheduler{cfg: cfg, own: Report{HasPlace: cfg.Place != nil}, peers: map[wire.NodeID]Report{}}
}

// Run returns when ctx ends, or at once on a node without a place.
func (s *Scheduler) Run(ctx context.Context) {
	retry := backoff.Policy{First: 10 * time.Second, Max: min(s.cfg.Every/4, 15*time.Minute)}
	for failed := 0; s.cfg.Place != nil && clock.Sleep(ctx, tick); {
		if !s.cfg.Ready() {
			continue
		}
		s.followGeneration()
		if failed == 0 && !s.due() && clock.Now()-s.listedAt < listEvery {
			continue
		}
		switch err := s.round(ctx); {
		case ctx.Err() != nil:
		case err != nil:
			s.cfg.Log.Error("the automatic backup failed", "err", err)
			clock.Sleep(ctx, retry.Pause(failed))
			failed++
		case s.due(): // it is another node's turn
			clock.Sleep(ctx, min(s.cfg.Every/60, 10*time.Second))
		default:
			failed, s.silentAt = 0, 0
		}
	}
}

// followGeneration plans a backup after a restore, because the last one is of an empty cluster then.
func (s *Scheduler) followGeneration() {
	generation := s.cfg.Generation()
	if s.readyAt == 0 {
		s.readyAt = clock.Now()
		s.listedAt = s.readyAt - listEvery
	} else if generation != s.generation && s.cfg.Every > afterRestore {
		s.extra = s.cfg.Now().Add(afterRestore)
	}
	s.generation = generation
}

func (s *Scheduler) due() bool {
	now, newest := s.cfg.Now(), s.Status().Newest
	return now.Sub(newest) >= s.cfg.Every || now.After(s.extra) && newest.Add(clockSlack).Before(s.extra)
}

// round looks at the place and the peers, and makes a backup if that is this node's task.
func (s *Scheduler) round(ctx context.Context) error {
	earlier, err := s.list(ctx)
	complete := s.exchange(ctx)
	if err != nil || !s.mayBegin(complete) {
		return err
	}
	// Each node claims the backup before it asks again, so at least one of two sees the other's claim.
	s.setBusy(true)
	if s.mayBegin(s.exchange(ctx)) {
		err = s.backUp(ctx, earlier)
		s.noteOutcome(err)
	}
	s.setBusy(false)
	s.exchange(ctx)
	return err
}

// list returns this cluster's backups, the oldest first. It leaves out those dated in the future: they must
// not put off the next backup, nor be deleted while this clock may be the wrong one.
func (s *Scheduler) list(ctx context.Context) ([]time.Time, error) {
	s.listedAt = clock.Now()
	s.noteTry()
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	all, err := s.cfg.Place.List(ctx, s.cfg.Cluster)
	all = slices.DeleteFunc(all, s.inFuture)
	slices.SortFunc(all, time.Time.Compare)
	s.noteList(all, err)
	return all, err
}

func (s *Scheduler) inFuture(t time.Time) bool { return t.After(s.cfg.Now().Add(clockSlack)) }

func (s *Scheduler) backUp(ctx context.Context, earlier []time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, max(s.cfg.Every, time.Hour))
	defer cancel()
	began, at := time.Now(), s.cfg.Now().UTC().Truncate(time.Second)
	backup, size, err := s.cfg.Backup(ctx)
	if err != nil {
		return err
	}
	defer backup.Close()
	if err := s.cfg.Place.Save(ctx, s.cfg.Cluster, at, backup, size); err != nil {
		return err
	}
	s.noteList([]time.Time{at}, nil)
	s.cfg.Log.Info("backup made", "took_ms", time.Since(began).Milliseconds())
	for _, old := range earlier[:max(len(earlier)+1-s.cfg.Keep, 0)] {
		if !old.Before(at) { // the clock was set back meanwhile
			break
		}
		if err := s.cfg.Place.Remove(ctx, s.cfg.Cluster, old); err != nil {
			return fmt.Errorf("the backup was made, but an old one cannot be deleted: %w", err)
		}
	}
	return nil
}
