package raftgroup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

// db is the bbolt file below the log and the stable store.
type db interface {
	raft.LogStore
	raft.StableStore
	io.Closer
}

const (
	boltFile = "raft.db"
	// lockTimeout is how long to wait for another process to release the file. The data folder has
	// its own lock, so only tools that open the file alone have to wait. Without a timeout, bbolt
	// waits for ever.
	lockTimeout = time.Second
)

// boltOptions keeps the free list in memory only, because walking the pages finds it again. NoSync
// stays off: an append is acknowledged only after its fsync.
func boltOptions() *bbolt.Options {
	return &bbolt.Options{Timeout: lockTimeout, FreelistType: bbolt.FreelistMapType, NoFreelistSync: true}
}

// openBolt opens dir's log, or creates one.
func openBolt(dir string) (db, error) {
	path := filepath.Join(dir, boltFile)
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		if err := createBolt(dir, path); err != nil {
			return nil, fmt.Errorf("create the Raft log %s: %w", path, err)
		}
	} else if err != nil {
		return nil, fmt.Errorf("open the Raft log %s: %w", path, err)
	}
	// bbolt walks the pages in its own goroutine when it opens a file. A damaged page makes that
	// goroutine panic, and nobody could recover. So checkBolt walks them first, with plain reads.
	if err := checkBolt(path); err != nil {
		return nil, fmt.Errorf("the Raft log %s cannot be used: %w", path, advise(err))
	}
	var b *raftboltdb.BoltStore
	err := guard(func() (err error) {
		b, err = raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: boltOptions()})
		return err
	})
	switch {
	case errors.Is(err, berrors.ErrTimeout):
		return nil, fmt.Errorf("%w: the Raft log %s is open in another process: stop it first", os.ErrDeadlineExceeded, path)
	case errors.Is(err, ErrDamaged), errors.Is(err, berrors.ErrInvalid), errors.Is(err, berrors.ErrChecksum), errors.Is(err, berrors.ErrVersionMismatch):
		return nil, fmt.Errorf("the Raft log %s cannot be used: %w: %w; %s", path, ErrDamaged, err, Advice)
	case err != nil:
		return nil, fmt.Errorf("open the Raft log %s: %w", path, err)
	}
	if err := guard(func() error { return checkVersion(b) }); err != nil {
		return nil, errors.Join(fmt.Errorf("the Raft log %s cannot be used: %w", path, advise(err)), b.Close())
	}
	return b, nil
}

// createBolt creates the file under another name first, so that a crash never leaves half a file.
func createBolt(dir, path string) error {
	tmp := path + ".new"
	if err := os.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	b, err := raftboltdb.New(raftboltdb.Options{Path: tmp, BoltOptions: boltOptions()})
	if err != nil {
		return err
	}
	if err := errors.Join(writeVersion(b), b.Sync()); err != nil {
		return errors.Join(err, b.Close())
	}
	if err := b.Close(); err != nil {
		return err
	}
	if err := os.Rename(tmp, path); err != nil {
		return err
	}
	return syncDir(dir)
}
