package embedded

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

// Pebble 2.1.7 panics when it needs a blob file that is missing or has no valid footer, and when it
// rewrites one that has a bad block. Nobody could recover from that in a compaction, so this file
// finds such damage before Pebble does.

// checkBlobsPresent returns an error if a closed database lacks a blob file. Pebble's Open checks
// only the tables.
func checkBlobsPresent(cfg StateConfig) error {
	o := quietOptions(cfg, cfg.FS)
	o.ReadOnly = true
	db, err := pebble.Open(cfg.Dir, o)
	if err != nil {
		return nil // the regular Open makes a missing database, and reports other errors
	}
	for file := range db.DebugCurrentVersion().BlobFiles.All() {
		if _, err = cfg.FS.Stat(blobPath(cfg, file.Physical.FileNum)); err != nil {
			break
		}
	}
	return errors.Join(err, db.Close())
}

func blobPath(cfg StateConfig, number fmt.Stringer) string {
	return cfg.FS.PathJoin(cfg.Dir, number.String()+".blob")
}

// Open implements vfs.FS.
func (fs *guardedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	if filepath.Ext(name) == ".blob" {
		if err := fs.checkBlob(name, verifyBlobFooter); err != nil {
			return nil, err
		}
	}
	return fs.FS.Open(name, options...)
}

// rewriteBegins has Create verify a file before Pebble gets one to rewrite it into. Pebble holds its
// lock now, but not then.
func (fs *guardedFS) rewriteBegins(name string) {
	fs.beforeCreate.Store(new(sync.OnceFunc(func() { _ = fs.checkBlob(name, verifyBlob) })))
}

// checkBlob stops the member if a file is damaged. verify closes its argument.
func (fs *guardedFS) checkBlob(name string, verify func(objstorage.Readable) error) error {
	r, err := openReadable(fs.FS, name)
	if err == nil {
		err = verify(r)
	}
	if err == nil || hasOtherCause(err) {
		return err
	}
	err = fmt.Errorf("%w: %s: %v", store.ErrDamaged, name, err) // Pebble must not recognise the cause
	fs.stop(fmt.Errorf("%w; %s", err, raftgroup.Advice))
	return err
}

func verifyBlobFooter(r objstorage.Readable) error {
	_, err := blob.NewFileReader(context.Background(), r, blob.FileReaderOptions{})
	return errors.Join(err, r.Close())
}
