package raftgroup

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// inodeFS can run out of inodes.
type inodeFS struct {
	types.VFS
	full atomic.Bool
}

func (fs *inodeFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	if fs.full.Load() {
		return nil, syscall.ENOSPC
	}
	return fs.VFS.Create(dir, name, size)
}

func TestLogWithoutANewFileReportsAFullDisk(t *testing.T) {
	dir, fs := t.TempDir(), &inodeFS{VFS: osSegments()}
	cfg := Config{SegmentBytes: smallSegment, SegmentFS: fs, Logger: quiet}
	log, err := openSegments(dir, cfg)
	if err != nil {
		t.Fatal(err)
	}
	fs.full.Store(true)
	entry := &raft.Log{Term: 1, Data: make([]byte, smallSegment/4)}
	for err == nil && entry.Index < 10 {
		entry.Index++
		err = log.StoreLog(entry)
	}
	if err = errors.Join(err, log.Close()); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the append returns %v", err)
	}
	if _, err := openSegments(dir, cfg); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrDamaged) {
		t.Fatalf("opening it on the full disk returns %v", err)
	}
	fs.full.Store(false)
	if log, err = openSegments(dir, cfg); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(log.GetLog(entry.Index-1, &raft.Log{}), log.StoreLog(entry), log.Close()); err != nil {
		t.Error(err)
	}
}
