package raftgroup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// disk is the bbolt file with workarounds for known problems. Raft sees it as its LogStore; stable
// is the other half. After a failure, the methods of raft.LogStore end the calling goroutine (see
// failStop), so only Raft may call them.
//
// Its methods are safe for concurrent use.
type disk struct {
	db       db
	fail     *failStop
	deadline time.Duration
	configs  *configTracker
	local    raft.ServerID
	overlap  bool                     // see overlap.go
	behind   atomic.Pointer[ownWrite] // the last write that overlapped
	deleting sync.Mutex               // held while entries are deleted, so that checks do not miss them

	beforeWrite func() error // see Config.BeforeWrite

	applied   atomic.Uint64 // the last entry that the state machine has got
	fsync     Durations
	writes    chan struct{} // has a token when a snapshot may be due
	logBytes  atomic.Int64  // written since the newest snapshot
	snapBytes atomic.Int64  // logBytes at which a snapshot is due
	counting  atomic.Bool   // NewRaft reads the log after the snapshot: count what it reads as written

	raft   atomic.Pointer[raft.Raft] // once it runs
	newest func() *raft.SnapshotMeta // nil: there is no snapshot
}

var _ raft.LogStore = (*disk)(nil)

// inSnapshot is the type of an entry of which only the term is known.
const inSnapshot raft.LogType = 255

// deleteChunk is how many entries one transaction deletes. bbolt has one writer. A transaction that
// deletes a hundred thousand entries would block appends, and with them heartbeats, for seconds.
const deleteChunk = 1024

// write does one durable write behind all earlier ones.
func (d *disk) write(what string, fn func() error) {
	d.settle(everything)
	d.writeNow(what, fn)
}

// writeNow does one durable write, and never retries.
//
// Issue 503 of hashicorp/raft: a leader whose disk hangs in StoreLogs still sends heartbeats, and
// stays leader of a cluster that makes no progress. Hence the deadline. Issue 614: a node whose
// writes fail steps down, is elected again, and fails again. Besides, a failed fsync leaves unknown
// pages on the disk, and a retry could succeed over lost ones. Hence the first error is final.
func (d *disk) writeNow(what string, fn func() error) {
	if d.fail.hasFailed() != nil {
		d.fail.halt(nil)
	}
	stop := afterRunning(d.deadline, func() {
		d.fail.fail(fmt.Errorf("%s: %w: the disk did not answer within %v; check the disk, then start the node again", what, os.ErrDeadlineExceeded, d.deadline))
	})
	start := time.Now()
	var err error
	if d.beforeWrite != nil {
		err = d.beforeWrite()
	}
	if err == nil {
		err = guard(fn)
	}
	stop()
	d.fsync.Add(time.Since(start))
	if err != nil {
		d.fail.halt(fmt.Errorf("%s: %w; check the disk and its free space, then start the node again", what, err))
	}
	if d.fail.hasFailed() != nil {
		d.fail.halt(nil) // the write was too late: nothing may be acknowledged any more
	}
}

// afterRunning calls f when this process has run for d, unless stop is called first. A single
// timer would also count the time in which the process was suspended. Each suspension counts as
// one of many short timers here, however long it lasts.
func afterRunning(d time.Duration, f func()) (stop func()) {
	const steps = 20
	var stopped atomic.Bool
	left := steps
	var step func()
	step = func() {
		left--
		switch {
		case stopped.Load():
		case left == 0:
			f()
		default:
			time.AfterFunc(d/steps, step)
		}
	}
	first := time.AfterFunc(d/steps, step)
	return func() {
		stopped.Store(true)
		first.Stop()
	}
}

func (d *disk) StoreLogs(logs []*raft.Log) error {
	sealed := make([]*raft.Log, len(logs))
	size := int64(0)
	for i, l := range logs {
		sealed[i] = seal(l)
		size += int64(len(l.Data) + len(l.Extensions))
	}
	const what = "append to the Raft log"
	store := func() error {
		return d.db.StoreLogs(sealed)
	}
	if d.mayOverlap(logs) {
		d.writeBehind(logs[0].Index, what, store)
	} else {
		d.write(what, store)
	}
	for _, l := range logs {
		if l.Type == raft.LogConfiguration {
			d.configs.appended(l.Index, raft.DecodeConfiguration(l.Data))
		}
	}
	// Small entries make a snapshot due by their number, so every 1,024th causes a look, too.
	if d.logBytes.Add(size) >= d.snapBytes.Load() || logs[len(logs)-1].Index%1024 < uint64(len(logs)) {
		select {
		case d.writes <- struct{}{}:
		default:
		}
	}
	return nil
}

func (d *disk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

// GetLog reads one entry. Raft would panic over a damaged entry, or skip it, so damage is fatal.
//
// Issue 697: a follower compares the term of the entry before new ones, but does not look for it in
// its snapshot. If the answer to the first entries after a snapshot gets lost, the leader repeats
// them. The follower then refused them for ever, or panicked. So a follower gets an entry without
// data for the end of its snapshot. A leader must not, for it would send that entry.
func (d *disk) GetLog(index uint64, l *raft.Log) error {
	d.settle(index)
	err := d.getLog(index, l)
	if errors.Is(err, raft.ErrLogNotFound) {
		m, r := d.newest(), d.raft.Load()
		if m != nil && m.Index == index && r != nil && r.State() != raft.Leader {
			*l, err = raft.Log{Index: index, Term: m.Term, Type: inSnapshot}, nil
		}
		return err
	}
	if err == nil {
		return nil
	}
	d.fail.halt(fmt.Errorf("entry %d of the Raft log is %w: %w; %s", index, ErrDamaged, err, Advice))
	return nil
}

func (d *disk) getLog(index uint64, l *raft.Log) error {
	if err := guard(func() error { return d.db.GetLog(index, l) }); err != nil {
		return err
	}
	if err := unseal(index, l); err != nil {
		return err
	}
	if d.counting.Load() {
		d.logBytes.Add(int64(len(l.Data) + len(l.Extensions)))
		if l.Type == raft.LogConfiguration {
			d.configs.appended(l.Index, raft.DecodeConfiguration(l.Data))
		}
	}
	return nil
}

// FirstIndex returns the first index in the log, or 0 if the log is empty.
func (d *disk) FirstIndex() (uint64, error) { return d.bound("first", d.db.FirstIndex) }

// LastIndex returns the last index in the log, or 0 if the log is empty.
func (d *disk) LastIndex() (uint64, error) { return d.bound("last", d.db.LastIndex) }

func (d *disk) bound(which string, fn func() (uint64, error)) (i uint64, err error) {
	d.settle(everything)
	if i, err = guardIndex(fn); err != nil {
		d.fail.halt(fmt.Errorf("read the %s index of the Raft log: %w; %s", which, err, Advice))
	}
	return i, nil
}

func guardIndex(fn func() (uint64, error)) (i uint64, err error) {
	err = guard(func() (err error) {
		i, err = fn()
		return err
	})
	return i, err
}

// IsMonotonic implements raft.MonotonicLogStore. Raft asks after it has installed a snapshot, and then
// deletes the whole log. A snapshot that arrives late must not cost the entries after it, which this
// member has acknowledged.
func (d *disk) IsMonotonic() bool { return d.gapless() && !d.continuesSnapshot() }

// gapless reports whether the log's files allow no gap between entries.
func (d *disk) gapless() bool {
	m, ok := d.db.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// continuesSnapshot reports whether the log has entries that follow the newest snapshot.
func (d *disk) continuesSnapshot() bool {
	m := d.newest()
	var at, next raft.Log
	return m != nil && d.GetLog(m.Index+1, &next) == nil && d.GetLog(m.Index, &at) == nil && at.Term == m.Term
}

// DeleteRange deletes the entries low to high, both included, in several transactions. A crash
// between two of them must not leave a hole. So a suffix, which a new leader overrules, goes from
// its end. A prefix, which a snapshot replaces, goes from its start.
func (d *disk) DeleteRange(low, high uint64) error {
	last, err := d.LastIndex()
	if err != nil {
		return err
	}
	what := "compact the Raft log"
	suffix := high >= last
	if suffix {
		what = "cut the Raft log back"
		high = min(high, last)
		first, err := d.FirstIndex()
		if err != nil {
			return err
		}
		if low > first && low <= d.applied.Load() { // from the first entry on, a snapshot replaces all
			d.fail.halt(fmt.Errorf("the leader lacks entry %d, on which the voters had agreed: one of them lost its memory, "+
				"for example by an old backup. The tables differ now; %s", low, Advice))
		}
	}
	chunk := uint64(deleteChunk)
	if d.gapless() { // whole files go at once
		chunk = high - low + 1
	}
	for low <= high {
		a, b := low, high
		if suffix {
			a = max(low, high-min(high, chunk-1))
			high = a - 1
		} else {
			b = min(high, low+chunk-1)
			low = b + 1
		}
		d.write(what, func() error {
			d.deleting.Lock()
			defer d.deleting.Unlock()
			return d.db.DeleteRange(a, b)
		})
		if suffix {
			d.configs.truncated(a)
			if a == 0 {
				break
			}
		}
	}
	return nil
}

// seal returns a copy of l with a checksum in front of its Extensions. bbolt checks only the header
// of its pages, and the state machine's checksums cover neither terms nor configurations. A flipped
// bit in a term would let two logs differ unnoticed. The copy shares Data. l itself is on its way
// to the followers and stays as it is.
func seal(l *raft.Log) *raft.Log {
	c := *l
	c.Extensions = make([]byte, 4, 4+len(l.Extensions))
	binary.LittleEndian.PutUint32(c.Extensions, logSum(l))
	c.Extensions = append(c.Extensions, l.Extensions...)
	return &c
}

// unseal checks and removes the checksum of seal.
func unseal(index uint64, l *raft.Log) error {
	if len(l.Extensions) < 4 {
		return fmt.Errorf("%w: the entry has no checksum", ErrDamaged)
	}
	want := binary.LittleEndian.Uint32(l.Extensions)
	if l.Extensions = l.Extensions[4:]; len(l.Extensions) == 0 {
		l.Extensions = nil
	}
	if got := logSum(l); got != want {
		return fmt.Errorf("%w: checksum %08x, want %08x", ErrDamaged, got, want)
	}
	if l.Index != index {
		return fmt.Errorf("%w: it is entry %d", ErrDamaged, l.Index)
	}
	return nil
}

// logSum covers everything in an entry but AppendedAt, which decides nothing and changes on the way
// to the disk.
func logSum(l *raft.Log) uint32 {
	var h [25]byte
	binary.LittleEndian.PutUint64(h[0:], l.Index)
	binary.LittleEndian.PutUint64(h[8:], l.Term)
	binary.LittleEndian.PutUint64(h[16:], uint64(len(l.Data)))
	h[24] = byte(l.Type)
	return crc32.Update(crc32.Update(crc32.Checksum(h[:], castagnoli), castagnoli, l.Data), castagnoli, l.Extensions)
}
