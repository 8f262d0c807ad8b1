package raftgroup

import (
	"context"
	"os"
	"path/filepath"
)

// Shrink gives back disk space. It drops all entries that the state machine and the reachable
// followers have, and all files with a whole state that marks can replace. A member that is away
// then needs a copy of the state, so Shrink is for a disk that is short of space. It does nothing
// if there is nothing to gain.
func (s *Store) Shrink(ctx context.Context) error {
	keep := s.neededEntries()
	if s.mayDropSegment(keep) {
		if err := s.snapshot(ctx, keep); err != nil {
			return err
		}
	}
	for range snapRetain { // each mark pushes out one older snapshot
		if !s.snaps.hasCopy() {
			break
		}
		if err := s.snapshot(ctx, keep); err != nil {
			return err
		}
	}
	return nil
}

// neededEntries returns how many entries must stay at the end of the log. The last one always
// stays: Raft deletes a whole log as it deletes an overruled one, see disk.DeleteRange.
func (s *Store) neededEntries() uint64 {
	last, lead := s.LastIndex(), s.Leadership()
	had := last
	members, _, _ := s.Members() // none after an error
	for _, m := range members {
		if lead.Leading && m.ID != s.cfg.Local && s.reachable(m.ID) {
			had = min(had, s.trans.progress(m.ID, lead.Term).has)
		}
	}
	return last - had + 1
}

// mayDropSegment tells whether the log has entries beyond the last keep, and more than one file.
func (s *Store) mayDropSegment(keep uint64) bool {
	if s.begin() != nil {
		return false
	}
	defer s.end()
	first, err := guardIndex(s.disk.db.FirstIndex)
	files, _ := os.ReadDir(filepath.Join(s.cfg.Dir, segmentsDir)) // a log in bbolt never shrinks
	return err == nil && first > 0 && first+keep <= s.LastIndex() && len(files) > 1
}

// hasCopy tells whether a snapshot has a whole state although marks would do. Such a snapshot came
// from a leader or a backup.
func (s *snapStore) hasCopy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range s.names {
		if m, f, _, err := s.open(name); err == nil {
			_ = f.Close() // only read
			if s.state != nil && m.Size > MarkSize {
				return true
			}
		}
	}
	return false
}
