package embedded

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/base/clock"
)

// Pebble checks a block only when it reads it, and a checkpoint reads none. This file checks whole
// files, with the blocks that no query needs at present.

// hasBlocks reports whether a file is a table or has payloads. Such files never change.
func hasBlocks(name string) bool {
	return filepath.Ext(name) == ".sst" || filepath.Ext(name) == ".blob"
}

// verifyFile checks each block of such a file, and returns the file's size.
func (m *machine) verifyFile(dir, name string) (size int64, err error) {
	defer func() {
		if p := recover(); p != nil { // the footer of a table leads anywhere
			err = fmt.Errorf("%v", p)
		}
		if err != nil {
			err = fmt.Errorf("%s: %w", name, err)
		}
	}()
	r, err := openReadable(m.FS, m.FS.PathJoin(dir, name))
	if err != nil {
		return 0, err
	}
	if filepath.Ext(name) == ".blob" {
		return r.Size(), verifyBlob(r)
	}
	table, err := sstable.NewReader(context.Background(), r, quietOptions(m.StateConfig, m.FS).MakeReaderOptions())
	if err != nil {
		return 0, errors.Join(err, r.Close())
	}
	return r.Size(), errors.Join(table.ValidateBlockChecksums(), table.Close())
}

func openReadable(fs vfs.FS, path string) (objstorage.Readable, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	r, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return r, nil
}

// The index of a blob file, in pebbleFormat: after a header, one column has the offsets of all
// blocks and the end of the last.
const (
	blobIndexHeader  = 4
	blobOffsetColumn = 1
)

func verifyBlob(r objstorage.Readable) error {
	ctx := context.Background()
	file, err := blob.NewFileReader(ctx, r, blob.FileReaderOptions{})
	if err != nil {
		return errors.Join(err, r.Close())
	}
	defer file.Close()
	index, err := file.ReadIndexBlock(ctx, block.NoReadEnv, nil)
	if err != nil {
		return err
	}
	defer index.Release()
	var columns colblk.BlockDecoder
	columns.Init(index.BlockData(), blobIndexHeader)
	offsets := colblk.DecodeColumn(&columns, blobOffsetColumn, columns.Rows()+1, colblk.DataTypeUint, colblk.DecodeUnsafeUints)
	for i := range columns.Rows() {
		at := block.Handle{Offset: offsets.At(i), Length: offsets.At(i+1) - offsets.At(i) - block.TrailerLen}
		values, err := file.ReadValueBlock(ctx, block.NoReadEnv, nil, at)
		if err != nil {
			return err
		}
		values.Release()
	}
	return nil
}

// listCopy returns the files with blocks in a folder that no State has open, once Pebble has accepted
// the others.
func (m *machine) listCopy(dir string) ([]string, error) {
	o := quietOptions(m.StateConfig, m.FS)
	o.ReadOnly = true
	db, err := pebble.Open(dir, o)
	if err != nil {
		return nil, err
	}
	names, err := m.FS.List(dir)
	names = slices.DeleteFunc(names, func(name string) bool { return !hasBlocks(name) })
	return names, errors.Join(err, db.Close())
}

// verifyCopy checks all files in such a folder.
func (m *machine) verifyCopy(dir string) error {
	names, err := m.listCopy(dir)
	for _, name := range names {
		if _, err := m.verifyFile(dir, name); err != nil {
			return err
		}
	}
	return err
}

// checkOutgoing checks a copy for another member, unless one was sound lately. Raft takes a new copy
// for each attempt.
func (m *machine) checkOutgoing(dir string) error {
	if int64(clock.Now()) < m.verifiedUntil.Load() {
		return nil
	}
	err := m.verifyCopy(dir)
	if err == nil {
		m.verifiedUntil.Store(int64(clock.Now() + inspectionLasts))
	}
	return m.found(asDamage(err))
}
