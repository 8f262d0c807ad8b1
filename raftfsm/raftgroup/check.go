package raftgroup

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// CheckPresent returns an error that wraps ErrDamaged if a file of the log was deleted. Writes to
// such a file still succeed, but are lost, so the member must stop. It is cheap enough to call every
// second.
func (s *Store) CheckPresent() error {
	if s.begin() != nil {
		return nil
	}
	defer s.end()
	_, err := os.Stat(filepath.Join(s.cfg.Dir, boltFile))
	if log, ok := s.disk.db.(*segments); ok && err == nil {
		s.disk.deleting.Lock()
		err = guard(log.checkPresent)
		s.disk.deleting.Unlock()
	}
	if errors.Is(err, os.ErrNotExist) {
		return advise(fmt.Errorf("the Raft log is %w: it was deleted while the node ran: %w", ErrDamaged, err))
	}
	return nil
}

// Check reads the log, the term, the vote and the newest snapshot, while the member continues. Its
// error wraps ErrDamaged if it finds damage. It passes the size of each piece to pace, which may
// sleep, and whose error ends the check.
//
// A state machine that lives in memory still has what the files have lost. Check then replaces them
// by a new snapshot, and reports only damage that remains.
func (s *Store) Check(ctx context.Context, pace func(bytes int) error) error {
	err := s.check(pace)
	if !errors.Is(err, ErrDamaged) || s.snaps.state != nil {
		return err
	}
	s.cfg.Logger.Warn("replacing damaged files by a new snapshot", "err", err, "hint", "check the disk")
	if s.snapshot(ctx, 1) != nil {
		return err
	}
	return s.check(pace)
}

func (s *Store) check(pace func(int) error) error {
	for index, last := uint64(0), s.LastIndex(); index <= last; index++ {
		var l raft.Log
		err := s.checkPiece(func() error {
			first, err := s.disk.db.FirstIndex()
			if err != nil {
				return err
			}
			end, err := s.disk.db.LastIndex()
			if index = max(index, first); err != nil || first == 0 || index > end {
				index = last
				return err
			}
			if err := s.disk.getLog(index, &l); err != nil {
				return fmt.Errorf("entry %d: %w", index, err)
			}
			return nil
		})
		if err == nil {
			err = pace(len(l.Data))
		}
		if err != nil {
			return err
		}
	}
	if err := s.checkPiece(s.checkValues); err != nil {
		return err
	}
	return s.snaps.check(pace)
}

// checkPiece calls read while the log is open and loses no entries.
func (s *Store) checkPiece(read func() error) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.end()
	s.disk.deleting.Lock()
	defer s.disk.deleting.Unlock()
	if err := guard(read); err != nil {
		return fmt.Errorf("the Raft log in %s is %w: %w", s.cfg.Dir, ErrDamaged, err)
	}
	return nil
}

func (s *Store) checkValues() error {
	for _, key := range []string{keyTerm, keyVote, keySnapshot, keySegments} {
		if _, err := s.stable.get(key); err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return nil
}

// check reads the newest snapshot, unless a newer one replaces it.
func (s *snapStore) check(pace func(int) error) error {
	m := s.last()
	if m == nil {
		return nil
	}
	var size int64
	file, f, want, err := s.open(m.ID + snapSuffix)
	if err == nil {
		defer f.Close()
		size = file.Size
	} else if !errors.Is(err, ErrDamaged) && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	const piece = 1 << 20
	sum := crc32.New(castagnoli)
	for left := size; left > 0 && err == nil && s.last() == m; left -= piece {
		if err := pace(int(min(left, piece))); err != nil {
			return err
		}
		_, err = io.CopyN(sum, f, min(left, piece))
	}
	if err == nil && sum.Sum32() != want {
		err = errors.New("its checksum is wrong")
	}
	if err == nil || s.last() != m {
		return nil
	}
	return fmt.Errorf("the snapshot %s is %w: %w", filepath.Join(s.dir, m.ID+snapSuffix), ErrDamaged, err)
}
