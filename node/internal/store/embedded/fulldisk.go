package embedded

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
)

// Pebble 2.1.7 repeats a flush or compaction that failed, with one exception. If the last write of
// a blob file fails, or its sync, Pebble calls Abort on the finished file and panics.
//
// So guardedFS never reports these failures to Pebble. It repeats the last write until the disk has
// space. If that takes too long, or after any other failure, the member stops. The file is
// incomplete then, and must not become part of the database. So from then on Pebble can neither
// create a file nor write to its manifest. The next start deletes the file and applies the log
// again.

// guardedFS is the file system of a State. Its methods are safe for concurrent use.
type guardedFS struct {
	vfs.FS
	fatal   func(error)
	maxWait time.Duration // how long a last write waits for space

	// alive ends when the member stops or closes. Nothing waits for the disk after that.
	alive  context.Context
	end    context.CancelCauseFunc
	failed atomic.Pointer[error]

	beforeCreate atomic.Pointer[func()] // see rewriteBegins; may be nil
}

func guard(cfg StateConfig) *guardedFS {
	fs := &guardedFS{FS: cfg.FS, fatal: cfg.Fatal, maxWait: spaceWait}
	fs.alive, fs.end = context.WithCancelCause(context.Background())
	return fs
}

var errClosing = errors.New("the stored conversations are being closed")

const (
	spaceWait = time.Minute
	spacePoll = 100 * time.Millisecond

	// Pebble writes through a buffer of this size. Only the last write of a file can be shorter.
	pebbleBuffer = 4096
	// blobEnd is how a blob file ends.
	blobEnd = "\xf0\x9f\xaa\xb3\xf0\x9f\xa6\x80"

	freeDisk = "check the disk and its free space, then start the node again"
)

// err returns the failure that has stopped the member, or nil.
func (fs *guardedFS) err() error {
	if failed := fs.failed.Load(); failed != nil {
		return *failed
	}
	return nil
}

func (fs *guardedFS) stop(err error) {
	if fs.failed.CompareAndSwap(nil, &err) && fs.alive.Err() == nil {
		fs.end(err)
		fs.fatal(err)
	}
}

// Create implements vfs.FS.
func (fs *guardedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if check := fs.beforeCreate.Load(); check != nil && fs.err() == nil {
		(*check)()
	}
	if err := fs.err(); err != nil {
		return nil, err
	}
	f, err := fs.FS.Create(name, category)
	switch {
	case err != nil:
		return nil, err
	case strings.HasSuffix(name, ".blob"):
		return &blobFile{File: f, fs: fs, name: name}, nil
	case strings.HasPrefix(fs.PathBase(name), "MANIFEST-"):
		return manifestFile{f, fs}, nil
	}
	return f, nil
}

type manifestFile struct {
	vfs.File
	fs *guardedFS
}

func (f manifestFile) Write(b []byte) (int, error) {
	if err := f.fs.err(); err != nil {
		return 0, err
	}
	return f.File.Write(b)
}

// blobFile is written by one goroutine at a time.
type blobFile struct {
	vfs.File
	fs      *guardedFS
	name    string
	refused bool // Pebble got an error from Write, and gives the file up
}

// check stops the member after a failure that Pebble must not see.
func (f *blobFile) check(err error) {
	if err != nil && !f.refused {
		f.fs.stop(fmt.Errorf("finish %s: %w; %s", f.name, err, freeDisk))
	}
}

func (f *blobFile) Write(b []byte) (int, error) {
	if len(b) >= pebbleBuffer && !bytes.HasSuffix(b, []byte(blobEnd)) {
		n, err := f.File.Write(b)
		f.refused = f.refused || err != nil
		return n, err
	}
	written, err := f.File.Write(b)
	for end := time.Now().Add(f.fs.maxWait); datadir.IsFull(err) && f.fs.alive.Err() == nil && time.Now().Before(end); {
		time.Sleep(spacePoll)
		var n int
		n, err = f.File.Write(b[written:])
		written += n
	}
	f.check(err)
	return len(b), nil
}

// Sync is never repeated: after a failure, nobody knows what the disk has.
func (f *blobFile) Sync() error {
	f.check(f.File.Sync())
	return nil
}

// SyncData is how Pebble syncs on Linux.
func (f *blobFile) SyncData() error {
	f.check(f.File.SyncData())
	return nil
}

// SyncTo begins to write a large file to the disk. Pebble calls it within any write, also the last.
func (f *blobFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	f.check(err)
	return full, nil
}

// Close deletes a file that Pebble has given up, and delays the next attempt. Pebble would keep the file until the
// next start, and try again at once with another one, so a full disk would soon have no inodes either.
func (f *blobFile) Close() error {
	f.check(f.File.Close())
	if f.refused {
		_ = f.fs.Remove(f.name) // otherwise the next start does it
		clock.Sleep(f.fs.alive, min(spacePoll, f.fs.maxWait))
	}
	return nil
}

// checkWritable makes sure that Pebble can write the files with which it starts. On a full disk its
// Open never returns.
func checkWritable(fs vfs.FS, dir string) error {
	const enough = 256 << 10
	name := fs.PathJoin(dir, "room.tmp")
	f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = f.Write(make([]byte, enough))
		err = cmp.Or(err, f.Close())
		_ = fs.Remove(name) // the next start overwrites it
	}
	if datadir.IsFull(err) {
		return err
	}
	return nil // Pebble makes a missing folder, and reports other errors
}
