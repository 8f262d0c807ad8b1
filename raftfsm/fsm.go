package raftfsm

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
)

// FSMConfig configures an FSM.
type FSMConfig struct {
	// Logger may be nil.
	Logger *slog.Logger
	// Fatal is called once, by the goroutine that applies, when an entry cannot be read or comes
	// out of order. This node must stop then: it no longer knows what the others know. Nothing more
	// is applied. Nil: panic.
	Fatal func(error)
	// FeatureLevel is the highest that this node claims to know. Default (0): MaxFeatureLevel. Only
	// tests change it.
	FeatureLevel uint32
	// Ending is called by the goroutine that applies, before a NodeUp, NodeExpire or NodeDown ends an
	// incarnation. It must neither block nor call the FSM. It may be nil.
	Ending func(*Ending)
}

// ErrStopped is the answer to everything after Fatal was called.
var ErrStopped = errors.New("the state machine has stopped: see the log")

// FSM makes a Table a raft.BatchingFSM. The future of an entry gets a Result, whose slices are
// shared and must not be changed, or an error that wraps ErrStopped.
//
// Any goroutine may call any method, except that Raft calls those of raft.FSM one at a time. An FSM
// has no goroutine and needs no Close.
//
// Lock order: indexMu, applyMu, metaMu, stripes in rising order. A reader holds metaMu or one stripe, never
// both.
type FSM struct {
	config FSMConfig // fixed after construction

	indexMu sync.Mutex // held while a listing updates the indexes of names
	applyMu sync.Mutex // held while one entry is applied, and by Grab and Restore: its holder may read the whole table

	// The pointer, the nodes, the owners and the settings change only under metaMu and all stripes.
	// So either lock is enough to read them. The rows of a stripe, and their owners, may be read
	// under that stripe's lock.
	table   *Table
	metaMu  sync.RWMutex
	stripes [stripes]paddedLock

	applied atomic.Uint64
	changed atomic.Pointer[chan struct{}] // closed and replaced by wake
	hash    atomic.Uint64                 // see hashKey
	hub     hub
	failed  atomic.Pointer[error]
	mark    atomic.Pointer[View] // the table at the last marked entry; see TakeMark

	hasBlocks atomic.Bool                // see HasBlocks
	groups    atomic.Pointer[GroupRules] // those of the table, for readers without a lock
	level     atomic.Uint32              // likewise
	filters   atomic.Pointer[Filters]    // likewise
	idKinds   atomic.Pointer[IDKinds]    // likewise
}

// paddedLock fills a cache line, so that look-ups in different stripes do not slow each other down.
type paddedLock struct {
	sync.RWMutex
	_ [64]byte
}

var _ raft.BatchingFSM = (*FSM)(nil)

// NewFSM makes an FSM with an empty table.
func NewFSM(c FSMConfig) *FSM {
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	c.FeatureLevel = cmp.Or(c.FeatureLevel, MaxFeatureLevel)
	if c.Fatal == nil {
		c.Fatal = func(err error) { panic(err) }
	}
	f := &FSM{config: c, table: NewTable()}
	f.changed.Store(new(make(chan struct{})))
	f.level.Store(f.table.FeatureLevel)
	return f
}

// Apply implements raft.FSM.
func (f *FSM) Apply(l *raft.Log) any { return f.applyOne(l) }

// ApplyBatch implements raft.BatchingFSM. Raft also passes configuration entries, which raise the
// applied index. It never passes barriers and its own no-ops.
func (f *FSM) ApplyBatch(logs []*raft.Log) []any {
	out := make([]any, len(logs))
	for i, l := range logs {
		out[i] = f.applyOne(l)
	}
	return out
}

func (f *FSM) applyOne(l *raft.Log) any {
	if err := f.failed.Load(); err != nil {
		return *err
	}
	if at := f.applied.Load(); l.Index <= at {
		return f.fail(fmt.Errorf("entry %d comes after entry %d", l.Index, at))
	}
	c := &Command{Kind: KindNoop} // what a configuration does to the table
	if l.Type == raft.LogCommand {
		var err error
		if c, err = f.Decode(l.Data); err != nil {
			return f.fail(fmt.Errorf("entry %d of term %d cannot be read: %w", l.Index, l.Term, err))
		}
	}
	f.applyMu.Lock()
	c.migrate(f.table.FeatureLevel)
	if f.config.Ending != nil {
		if e := f.table.endedBy(l.Term, c); e != nil {
			f.config.Ending(e)
		}
	}
	out, events := f.table.apply(f, l.Index, l.Term, c)
	if c.Mark {
		f.mark.Store(f.table.Grab(l.Index))
	}
	f.applied.Store(l.Index)
	f.applyMu.Unlock()
	for _, e := range events {
		f.hub.emit(e)
	}
	f.wake()
	return out
}

// fail stops the state machine for good.
func (f *FSM) fail(err error) error {
	err = fmt.Errorf("%w: %w", ErrStopped, err)
	if f.failed.CompareAndSwap(nil, &err) {
		f.config.Logger.Error("state machine stops: nothing more is applied on this node", "err", err)
		f.wake()
		f.config.Fatal(err)
	}
	return err
}

func (f *FSM) lock(n int)   { f.stripes[n].Lock() }
func (f *FSM) unlock(n int) { f.stripes[n].Unlock() }

func (f *FSM) lockAll() {
	f.metaMu.Lock()
	for i := range f.stripes {
		f.stripes[i].Lock()
	}
}

func (f *FSM) unlockAll() {
	f.hash.Store(uint64(f.table.HashKey))
	f.hasBlocks.Store(f.table.blocks.count > 0)
	f.groups.Store(f.table.groups)
	f.level.Store(f.table.FeatureLevel)
	f.filters.Store(f.table.filters.lists)
	f.idKinds.Store(new(f.table.idKinds()))
	for i := range f.stripes {
		f.stripes[i].Unlock()
	}
	f.metaMu.Unlock()
}

// Snapshot implements raft.FSM. It is a Grab.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	if err := f.failed.Load(); err != nil {
		return nil, *err
	}
	return f.Grab(), nil
}

// Persist implements raft.FSMSnapshot.
func (v *View) Persist(sink raft.SnapshotSink) error {
	if err := v.WriteSnapshot(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (*View) Release() {}

// Restore implements raft.FSM. It changes the table only if the whole snapshot is sound. The caller
// closes r.
func (f *FSM) Restore(r io.ReadCloser) error {
	if err := f.failed.Load(); err != nil {
		return *err
	}
	t, index, err := readSnapshot(r, f.ClusterID(), f.config.FeatureLevel)
	if err != nil {
		return err
	}
	f.replace(t, index)
	f.config.Logger.Info("restored a snapshot", "index", index, "routes", t.rows, "nodes", len(t.nodes))
	return nil
}

// Reset empties the table, for a log that begins anew. Raft must not be running.
func (f *FSM) Reset() { f.replace(NewTable(), 0) }

func (f *FSM) replace(t *Table, index uint64) {
	f.applyMu.Lock()
	f.lockAll()
	f.table = t
	f.applied.Store(index)
	f.unlockAll()
	f.applyMu.Unlock()
	f.mark.Store(nil)
	f.hub.emit(Event{Kind: Resync, Index: index})
	f.wake()
}

// Grab returns the table as it is.
func (f *FSM) Grab() *View {
	f.applyMu.Lock()
	defer f.applyMu.Unlock()
	return f.table.Grab(f.applied.Load())
}

// Decode reads what Encode wrote. The command shares no memory with b. An error wraps ErrTooNew or
// ErrDamaged.
func (f *FSM) Decode(b []byte) (*Command, error) { return decode(b, f.config.FeatureLevel) }

// Check is for the leader, before it proposes a decoded command. The error names the field at fault
// and is meant for the sender of the command.
func (f *FSM) Check(c *Command) error { return c.check(f.FeatureLevel(), f.config.FeatureLevel) }

// hashKey is needed to choose the stripe to lock. It changes only while the table has no rows, with
// KindInit or the first snapshot.
func (f *FSM) hashKey() wire.HashKey { return wire.HashKey(f.hash.Load()) }

// Lookup returns the live route of a client, as far as this node knows. It takes the read lock of
// one stripe and does not allocate.
func (f *FSM) Lookup(c wire.ClientID) (Route, bool) {
	k := makeKey(f.hashKey(), c)
	n := stripeOf(k.h)
	mu := &f.stripes[n].RWMutex
	mu.RLock()
	r, ok := f.table.lookup(&f.table.stripes[n], k)
	mu.RUnlock()
	return r, ok
}
