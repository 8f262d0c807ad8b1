package embedded

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// Backup returns everything that is stored as one stream, and its size.
func (g *Group) Backup() (io.ReadCloser, int64, error) { return g.machine.backup(context.Background()) }

func (m *member) Backup(ctx context.Context) (io.ReadCloser, int64, error) {
	return m.machine.backup(ctx)
}

// backup is Copy without the remains of what was deleted.
func (m *machine) backup(ctx context.Context) (r io.ReadCloser, size int64, err error) {
	dir := m.newCopyDir()
	index, err := m.copyTo(dir)
	if err == nil {
		r, size, err = openRewrite(ctx, m.StateConfig, dir, index)
		err = m.found(err)
	}
	if err != nil {
		return nil, 0, errors.Join(err, m.FS.RemoveAll(dir))
	}
	return r, size, nil
}

// farAhead is more than the entries that can come while a backup is restored.
const farAhead = 1 << 20

// RestoreBackup replaces everything that is stored by a backup, on all members. Only the leader can
// do that. Numbers of later changes are higher than any that was ever given out.
func (g *Group) RestoreBackup(ctx context.Context, r io.Reader) error {
	m := g.machine
	dir := m.Dir + ".backup"
	defer func() { _ = m.FS.RemoveAll(dir) }() // tidy repeats it
	if err := unpackBackup(m.FS, dir, r); err != nil {
		return err
	}
	cfg := m.StateConfig
	cfg.Dir, cfg.Fatal = dir, func(error) {} // the check below fails then
	s, err := OpenState(cfg)
	if err != nil {
		return fmt.Errorf("the backup cannot be used: %w", err)
	}
	index := max(s.Index(), g.LastIndex()) + farAhead
	if _, _, err = checksum(ctx, s.db, nil); err == nil {
		m.mu.RLock()
		now := m.state.now()
		m.mu.RUnlock()
		err = s.renumber(index+1, now, g.clock.Now())
	}
	if err = errors.Join(err, s.Close()); err != nil {
		return fmt.Errorf("the backup is damaged: %w", err)
	}
	files, size, err := openCopy(m.FS, dir, index+1)
	if err != nil {
		return err
	}
	defer files.Close()
	return g.Store.Replace(ctx, index, size, files)
}

// unpackBackup writes the files of a backup to a new folder, and compares its checksum.
func unpackBackup(fs vfs.FS, dir string, r io.Reader) error {
	if _, err := io.ReadFull(r, make([]byte, 8)); err != nil {
		return fmt.Errorf("this is no backup: %w", err)
	}
	err := unpack(fs, dir, r)
	if err == nil {
		err = expectEnd(r)
	}
	if datadir.IsFull(err) {
		return fmt.Errorf("the writer has no disk space to unpack the backup: %w", err)
	}
	if err != nil {
		return fmt.Errorf("the backup is incomplete or damaged: %w", err)
	}
	return nil
}

// renumber makes a backup the state after an entry of the log, in place of the one before. Its last
// change is above all that were given out, so no reader takes it for a copy that lags behind.
func (s *State) renumber(index uint64, before progress, now time.Time) error {
	b := &batch{s: s, b: s.db.NewBatch(), progress: s.progress}
	defer b.b.Close()
	b.index, b.generation, b.renewal = index, max(s.generation, before.generation), before.renewal
	b.versions = raftfsm.UnknownVersions()
	if s.timeline.From != 0 || before.timeline.From != 0 {
		b.begin(s.timeline.Next(s.last, before.last, b.generation, now, true))
	} else { // the cluster may have members that know no timelines
		b.generation++
		b.last = store.At(wire.MakeEpoch(b.generation, wire.Epoch(s.last).Counter()))
	}
	if err := b.commit(); err != nil {
		return err
	}
	s.progress = b.progress
	return s.Flush()
}

// Checksum reads everything as it was at the Seq in the answer to a Check. It returns a checksum
// and the number of rows. All members must have the same. Damage is an error.
func (g *Group) Checksum(ctx context.Context, index uint64) (sum uint64, rows int, err error) {
	if err := g.machine.enter(); err != nil {
		return sum, rows, err
	}
	defer g.machine.leave(&err)
	s, replaced := g.machine.state, g.machine.replaced
	for s.Index() < index {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-replaced:
			return 0, 0, errReplaced
		case <-ctx.Done():
			return 0, 0, context.Cause(ctx)
		}
	}
	s.mu.Lock()
	var snap *pebble.Snapshot
	if s.checkedAt == index { // the snapshot of a later check stays for that check
		snap, s.checked = s.checked, nil
	}
	s.mu.Unlock()
	if snap == nil {
		return 0, 0, wire.Errorf(wire.Refused, "another check has started: run it again")
	}
	s.cache.Reserve(int(s.cache.MaxSize()))() // empties it: the disk must be read
	sum, rows, err = checksum(ctx, snap, replaced)
	return sum, rows, errors.Join(err, snap.Close())
}

var table = crc64.MakeTable(crc64.ECMA)

var errReplaced = wire.Errorf(wire.Refused, "this replica is being replaced by a newer one: run the check again")

// checksum reads all rows. It gives up when stop is closed.
func checksum(ctx context.Context, r pebble.Reader, stop <-chan struct{}) (sum uint64, rows int, err error) {
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: []byte{rowProgress + 1}})
	if err != nil {
		return 0, 0, err
	}
	defer it.Close()
	var size [8]byte
	for ok := it.First(); ok && ctx.Err() == nil; ok = it.Next() {
		select {
		case <-stop:
			return 0, 0, errReplaced
		default:
		}
		v, err := it.ValueAndErr()
		if err != nil {
			return 0, 0, err
		}
		binary.BigEndian.PutUint64(size[:], uint64(len(v)))
		sum = crc64.Update(crc64.Update(crc64.Update(sum, table, it.Key()), table, size[:]), table, v)
		rows++
	}
	return sum, rows, errors.Join(it.Error(), context.Cause(ctx))
}
