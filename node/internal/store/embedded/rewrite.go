package embedded

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/store"
)

// Pebble's files keep deleted texts until their space is reused, and not even a compaction removes all
// of them. So a backup is a new database that has only the present rows.
//
// That database never lies on the disk, which may be nearly full. Its tables are written twice, in
// memory and one at a time: first to learn their sizes and to get a manifest, and again as the stream
// reaches them.

// tableBytes of rows end a table.
const tableBytes = 4 << 20

// rewrite is such a database. Only one goroutine may use it.
type rewrite struct {
	from    *pebble.DB // never changes
	options sstable.WriterOptions
	tables  []rewritten
	files   []copyFile
	buf     objstorage.MemObj // has the latest table
}

// rewritten is a table of a rewrite.
type rewritten struct {
	name  string
	first []byte // no key is lower
	size  int64
	sum   uint64
}

// openRewrite makes a stream of the rows in dir, which is a result of copyTo. It reads all of them
// before it returns. Closing the stream deletes the folder.
func openRewrite(ctx context.Context, cfg StateConfig, dir string, index uint64) (io.ReadCloser, int64, error) {
	o := quietOptions(cfg, guard(cfg))
	o.ReadOnly = true
	from, err := pebble.Open(dir, o)
	if err != nil {
		return nil, 0, err
	}
	r := &rewrite{from: from}
	if err := r.plan(ctx, cfg); err != nil {
		return nil, 0, errors.Join(err, from.Close())
	}
	stream, size := streamOf(index, r.files, func() error { return errors.Join(from.Close(), cfg.FS.RemoveAll(dir)) })
	return stream, size, nil
}

// quietOptions are for a database that does nothing in the background.
func quietOptions(cfg StateConfig, fs vfs.FS) *pebble.Options {
	o := &pebble.Options{
		FS: fs, DisableWAL: true, FormatMajorVersion: pebbleFormat, Logger: newLogger(cfg),
		DisableAutomaticCompactions: true, DisableTableStats: true,
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}, // the read fails, too
	}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	o.EnsureDefaults()
	return o
}

// plan makes the database in memory, and lists its files.
func (r *rewrite) plan(ctx context.Context, cfg StateConfig) error {
	const dir = "backup"
	mem := vfs.NewMem()
	o := quietOptions(cfg, mem)
	db, err := pebble.Open(dir, o)
	if err != nil {
		return err
	}
	r.options = o.MakeWriterOptions(len(o.Levels)-1, db.TableFormat())
	for next := []byte{0}; next != nil && err == nil; {
		if err = context.Cause(ctx); err == nil {
			next, err = r.addTable(ctx, db, mem, dir, next)
		}
	}
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	if r.files, err = filesIn(mem, dir); err != nil {
		return err
	}
	for _, t := range r.tables {
		r.files = append(r.files, copyFile{t.name, t.size, func() (io.ReadCloser, error) { return r.again(t) }})
	}
	return nil
}

// addTable enters the table that begins at a key into the manifest of db, and deletes its file there.
func (r *rewrite) addTable(ctx context.Context, db *pebble.DB, mem vfs.FS, dir string, first []byte) (next []byte, err error) {
	const source = "table"
	rows, next, err := r.write(first)
	if err != nil || rows == 0 {
		return nil, err
	}
	content := r.buf.Data()
	t := rewritten{first: first, size: int64(len(content)), sum: crc64.Checksum(content, table)}
	if err := unpackFile(mem, source, bytes.NewReader(content), t.size); err != nil {
		return nil, err
	}
	if err := db.Ingest(ctx, []string{source}); err != nil {
		return nil, err
	}
	names, err := mem.List(dir)
	i := slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".sst") })
	if i < 0 {
		return nil, errors.Join(err, errors.New("a table of the backup is missing"))
	}
	t.name = names[i]
	r.tables = append(r.tables, t)
	return next, mem.Remove(mem.PathJoin(dir, t.name))
}

// write puts the table that begins at a key into buf. next is nil after the last table.
func (r *rewrite) write(first []byte) (rows int, next []byte, err error) {
	it, err := r.from.NewIter(&pebble.IterOptions{LowerBound: first})
	if err != nil {
		return 0, nil, err
	}
	r.buf.Abort() // empties it, and keeps its memory
	w, size := sstable.NewWriter(&r.buf, r.options), 0
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		if size >= tableBytes {
			next = bytes.Clone(it.Key())
			break
		}
		var value []byte
		if value, err = it.ValueAndErr(); err == nil {
			err = w.Set(it.Key(), value)
		}
		rows, size = rows+1, size+len(it.Key())+len(value)
	}
	return rows, next, errors.Join(err, it.Close(), w.Close())
}

// again returns the content of a table. It is valid until the next call.
func (r *rewrite) again(t rewritten) (io.ReadCloser, error) {
	if _, _, err := r.write(t.first); err != nil {
		return nil, err
	}
	content := r.buf.Data()
	if int64(len(content)) != t.size || crc64.Checksum(content, table) != t.sum {
		return nil, fmt.Errorf("%w: two reads of the same rows differ", store.ErrDamaged)
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}
