package raftgroup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// Snapshot takes a snapshot and drops the log entries that it replaces. It does nothing if nothing
// is new. It continues in the background if ctx ends.
func (s *Store) Snapshot(ctx context.Context) error {
	s.askLeader()
	return s.snapshot(ctx, s.trailingFor(s.sinceSnapshot()))
}

// trailingFor returns how many entries a snapshot keeps: twice the distance to the snapshot before. A
// follower that is receiving that one then still finds the entries after it. Not more, because later
// entries may be much larger.
func (s *Store) trailingFor(distance uint64) uint64 { return max(s.cfg.TrailingLogs, 2*distance) }

// snapshot takes a snapshot, and keeps the last entries of the log.
func (s *Store) snapshot(ctx context.Context, keep uint64) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.end()
	s.setTrailing(keep)
	err := s.await(ctx, func() error { return s.answer(s.raft.Snapshot()) })
	switch {
	case err == nil, errors.Is(err, raft.ErrNothingNewToSnapshot):
		return nil
	case errors.Is(err, raft.ErrRaftShutdown):
		return ErrClosed
	default:
		return fmt.Errorf("take a snapshot: %w", err)
	}
}

// Replace replaces the state of all members by one that a person gives, for example a backup. It
// stands after entry index+1, and the log goes on from there. index must be above LastIndex.
func (s *Store) Replace(ctx context.Context, index uint64, size int64, state io.Reader) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.end()
	if !s.takesEntries() {
		return ErrNotLeader
	}
	err := s.await(ctx, func() error {
		return s.raft.Restore(&raft.SnapshotMeta{Version: 1, Index: index, Size: size}, state, 0)
	})
	if errors.Is(err, errGaveUp) || errors.Is(err, raft.ErrRaftShutdown) || errors.Is(err, raft.ErrLeadershipLost) || errors.Is(err, raft.ErrNotLeader) {
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	return err
}

// takeSnapshots takes a snapshot whenever enough log was written. Raft itself counts entries only.
// Ours are batches: eight thousand of them may be half a megabyte or half a gigabyte.
func (s *Store) takeSnapshots() {
	retry := time.NewTimer(0)
	defer retry.Stop()
	for {
		var release <-chan time.Time
		if s.cfg.Spare != nil {
			release = time.After(releaseEvery)
		}
		select {
		case <-release:
		case <-s.disk.writes:
		case <-retry.C:
		case <-s.fail.failed:
			return
		case <-s.ctx.Done():
			return
		}
		if !s.snapshotDue() && !s.mayRelease() {
			continue
		}
		if err := s.Snapshot(s.ctx); err != nil && s.ctx.Err() == nil {
			// The usual reason is a change of membership that is not applied yet, which is
			// harmless. Disk errors are reported elsewhere.
			s.cfg.Logger.Info("no snapshot was taken, trying again", "err", err)
			retry.Reset(time.Second)
		}
	}
}

// snapshotEntries is how many entries cause a snapshot even if they are small.
const snapshotEntries = 1 << 18

func (s *Store) snapshotDue() bool {
	return s.disk.logBytes.Load() >= s.disk.snapBytes.Load() || s.sinceSnapshot() >= snapshotEntries
}

// sinceSnapshot returns how many entries follow the newest snapshot.
func (s *Store) sinceSnapshot() uint64 {
	last := s.raft.LastIndex()
	m := s.snaps.last()
	if m == nil {
		return last
	}
	return last - min(last, m.Index)
}

// nextSnapshotAt decides when the next snapshot is due. All nodes see the same log, so a random
// share keeps them from pausing at the same time.
func (s *Store) nextSnapshotAt() {
	due := s.cfg.SnapshotBytes
	if m := s.snaps.last(); m != nil && s.snaps.state == nil {
		due = max(due, m.Size)
	}
	s.disk.snapBytes.Store(due + rand.Int64N(due/2+1))
}

// setTrailing tells Raft how many entries to keep when it takes the next snapshot.
func (s *Store) setTrailing(n uint64) {
	s.trailing.Lock()
	defer s.trailing.Unlock()
	rc := s.raft.ReloadableConfig()
	if n == rc.TrailingLogs {
		return
	}
	rc.TrailingLogs = n
	if err := s.raft.ReloadConfig(rc); err != nil {
		s.cfg.Logger.Warn("the number of log entries to keep could not be set", "err", err)
	}
}

// snapshotInstalled is called when a snapshot, taken here or received, is safe on the disk.
func (s *Store) snapshotInstalled(m *raft.SnapshotMeta) {
	s.disk.configs.installed(m)
	// Entries written during the snapshot are not counted. The next snapshot comes a little later
	// because of that.
	s.disk.logBytes.Store(0)
	s.nextSnapshotAt()
	// From now on, a folder without this snapshot counts as damaged and not as new.
	s.stable.put(keySnapshot, binary.BigEndian.AppendUint64(nil, m.Index))
}
