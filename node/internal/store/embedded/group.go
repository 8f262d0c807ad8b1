package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

// Group is this node's member of the Raft group that stores conversations. Its leader is the
// writer.
type Group struct {
	*raftgroup.Store
	machine *machine
	clock   *walltime.Clock // the machine's, until a driver sets the cluster's
}

// GroupConfig says how to open a Group. The zero value of a time means the default of package
// store.
type GroupConfig struct {
	Dir string // required
	// Founders are the first voters. Each of them founds the same group. Nil: the group exists, and
	// its leader adds this node.
	Founders []wire.NodeID
	// WasMember says that this node has had the folder before. An empty one is damage then.
	WasMember bool
	// FS has the state. Default (nil): the operating system. Tests cut the power of others.
	FS vfs.FS
	// FreeDisk returns the free disk space in bytes. Default (nil): as FS reports it.
	FreeDisk func() (uint64, error)

	Raft raftgroup.Config // all fields but Dir, FSM and RequireState
}

// openMachine opens the state, and completes the configuration of its Raft group.
func openMachine(cfg *GroupConfig) (*machine, error) {
	m := &machine{
		Dir: filepath.Join(cfg.Dir, stateDir), FS: cmp.Or(cfg.FS, vfs.Default), Log: cfg.Raft.Logger, Fatal: cfg.Raft.Fatal,
		self: cfg.Raft.Local, replaced: make(chan struct{}),
	}
	m.incoming.lock = make(chan struct{}, 1)
	err := m.tidy()
	if err == nil {
		m.state, err = OpenState(m.StateConfig)
	}
	cfg.Raft.Dir, cfg.Raft.FSM, cfg.Raft.RequireState = filepath.Join(cfg.Dir, logDir), m, cfg.WasMember
	// An entry has up to half a megabyte, so a few of them fill a request.
	cfg.Raft.MaxAppendEntries, cfg.Raft.Overlap = 16, true
	cfg.Raft.TrailingLogs, cfg.Raft.SegmentBytes = cmp.Or(cfg.Raft.TrailingLogs, 128), cmp.Or(cfg.Raft.SegmentBytes, segmentBytes)
	return m, err
}

// OpenGroup opens a folder, or makes it.
func OpenGroup(cfg GroupConfig) (*Group, error) { return openGroup(cfg, nil, 0) }

// openGroup also takes machine.report and machine.leastFree.
func openGroup(cfg GroupConfig, report func(error) error, leastFree uint64) (*Group, error) {
	m, err := openMachine(&cfg)
	if err != nil {
		return nil, errors.Join(err, cfg.Raft.Layer.Close())
	}
	m.report, m.leastFree, m.freeDisk = report, leastFree, cfg.FreeDisk
	g := &Group{machine: m, clock: walltime.New(nil)}
	if g.Store, err = raftgroup.Open(cfg.Raft); err != nil {
		return nil, errors.Join(err, m.closeState())
	}
	if len(cfg.Founders) > 0 {
		if err := g.Bootstrap(cfg.Founders...); err != nil && !errors.Is(err, raftgroup.ErrHasState) {
			return nil, errors.Join(err, g.Close())
		}
	}
	return g, nil
}

// Close ends the member. What it stored stays.
func (g *Group) Close() error {
	err := g.Store.Close()
	close(g.machine.replaced) // Raft has ended, so nothing else closes it
	g.machine.mu.RLock()
	g.machine.state.fs.end(errClosing) // a flush that waits for space has a read lock
	g.machine.mu.RUnlock()
	g.machine.mu.Lock()
	defer g.machine.mu.Unlock()
	if !g.machine.closed.Load() {
		g.machine.state.flushWithin(closeWait)
	}
	return errors.Join(err, g.machine.closeState())
}

// closeState may be repeated, because a failed Restore leaves the state closed. Nobody may read.
func (m *machine) closeState() error {
	if m.closed.Swap(true) {
		return nil
	}
	return m.state.Close()
}

// closeWait bounds a flush at the end. A disk may hang.
const closeWait = 5 * time.Second

// Append implements store.Storage.
func (g *Group) Append(ops []store.Op, done func([]store.Answer, error)) {
	g.ProposeNext(encodeOps(g.clock.Now(), ops), func(result any, err error) {
		answers, _ := result.([]store.Answer)
		switch failed, _ := result.(error); {
		case errors.Is(err, raftgroup.ErrNotLeader):
			err = store.ErrNotWriter
		case err == nil && failed != nil:
			err = failed
		case err == nil && len(answers) != len(ops):
			err = fmt.Errorf("%d answers to %d ops", len(answers), len(ops))
		}
		done(answers, err)
	})
}

// Ask implements store.Storage.
func (g *Group) Ask(_ context.Context, q store.Query, known store.At) (r store.Reply, err error) {
	if err := g.machine.enter(); err != nil {
		return r, err
	}
	defer g.machine.leave(&err)
	return g.machine.state.Ask(q, known)
}

// Feed implements store.Storage.
func (g *Group) Feed(_ context.Context, after store.At) (some []store.Change, err error) {
	if err := g.machine.enter(); err != nil {
		return some, err
	}
	defer g.machine.leave(&err)
	return g.machine.state.Feed(after)
}

// Last implements store.Storage.
func (g *Group) Last() store.At {
	g.machine.mu.RLock()
	defer g.machine.mu.RUnlock()
	return g.machine.state.Last()
}

// machine is the State as a state machine of Raft.
type machine struct {
	StateConfig
	self   wire.NodeID
	report func(error) error // gets damage, and returns the error for users; may be nil

	leastFree uint64                 // with less free disk space, the member may be closed
	freeDisk  func() (uint64, error) // see GroupConfig

	mu       sync.RWMutex // held to replace state; readers hold it while they read
	state    *State
	replaced chan struct{} // closed before state is replaced, and replaced with it
	copies   atomic.Uint32 // made so far
	closed   atomic.Bool   // state is; changes while mu is held

	incoming      incoming
	refusedCopy   atomic.Bool  // the last copy from a leader was damaged
	verifiedUntil atomic.Int64 // see checkOutgoing; by clock.Now

	listed atomic.Pointer[listing] // see liveFiles

	// Owned by the goroutine that applies.
	failed error
	ops    []store.Op // of the last entry; the next one takes their memory
}

var _ raftgroup.OnDisk = (*machine)(nil)

// segmentBytes is the size of a file of the log. The disk reserves it at once, and gets it back only
// as a whole, so it must be small beside a small disk.
const segmentBytes = 16 << 20

// The folders of a member.
const (
	logDir   = "raft"
	stateDir = "state"
)

// tidy makes the folders, and deletes copies that a former process was sending. One that it was
// receiving stays.
func (m *machine) tidy() error {
	parent := m.FS.PathDir(m.Dir)
	err := errors.Join(m.FS.MkdirAll(m.Dir, 0o700), m.FS.MkdirAll(m.FS.PathJoin(parent, logDir), 0o700))
	if err == nil { // a power cut must not take new folders with all that was synced in them
		err = errors.Join(syncFolder(m.FS, parent), syncFolder(m.FS, m.FS.PathDir(parent)))
	}
	if err != nil {
		return fmt.Errorf("the folder for stored conversations: %w", err)
	}
	names, err := m.FS.List(parent)
	for _, name := range names {
		switch suffix, beside := strings.CutPrefix(name, m.FS.PathBase(m.Dir)); {
		case beside && (suffix == partialSuffix || suffix == readySuffix):
			m.incoming.exists.Store(true)
		case beside && strings.HasPrefix(suffix, "."):
			err = errors.Join(err, m.FS.RemoveAll(m.FS.PathJoin(parent, name)))
		}
	}
	return err
}

// Apply implements raft.FSM.
func (m *machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM.
func (m *machine) ApplyBatch(logs []*raft.Log) []any {
	m.dropUnneededCopy()
	out := make([]any, len(logs))
	for i, l := range logs {
		if l.Type == raft.LogCommand && m.failed == nil {
			if out[i], m.failed = m.apply(l); m.failed != nil {
				m.failed = fmt.Errorf("entry %d of the stored conversations: %w", l.Index, m.failed)
				m.Fatal(m.failed)
			}
		}
		if m.failed != nil {
			out[i] = m.failed
		}
	}
	return out
}

func (m *machine) apply(l *raft.Log) (answers any, err error) {
	defer m.judge(&err)
	at, ops, err := decodeOps(m.ops, l.Data)
	if m.ops = ops; err != nil {
		return nil, err
	}
	return m.state.Apply(l.Index, at, ops) // only this goroutine replaces state
}

// Index implements store.OnDisk.
func (m *machine) Index() uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Index()
}

// Snapshot implements raft.FSM.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	if m.failed != nil { // the log must keep the entries that were skipped
		return nil, m.failed
	}
	return raftgroup.Mark{Index: m.state.Index(), Flush: func() error {
		if err := m.enter(); err != nil { // a later state has more
			return err
		}
		defer m.mu.RUnlock()
		return m.state.Flush()
	}}, nil
}

// newCopyDir returns an unused name beside the state.
func (m *machine) newCopyDir() string { return fmt.Sprintf("%s.copy%d", m.Dir, m.copies.Add(1)) }

func (m *machine) copyTo(dir string) (uint64, error) {
	if err := m.enter(); err != nil {
		return 0, err
	}
	defer m.mu.RUnlock()
	index, err := m.state.copyTo(dir)
	return index, m.found(asDamage(err))
}

// Size returns the bytes that the state takes on the disk. The log beside it is bounded, and has
// what was deleted for a while.
func (g *Group) Size() uint64 { return g.machine.Size() }

// Size implements store.Copier.
func (m *machine) Size() uint64 {
	if m.enter() != nil {
		return 0
	}
	defer m.mu.RUnlock()
	return m.state.Size()
}

// LiveSize is Size without what Free would give back.
func (g *Group) LiveSize() uint64 {
	if g.machine.enter() != nil {
		return 0
	}
	defer g.machine.mu.RUnlock()
	return g.machine.state.LiveSize()
}

// Free gives back the space of what was deleted.
func (g *Group) Free(ctx context.Context) (err error) {
	if err := g.machine.enter(); err != nil {
		return err
	}
	defer g.machine.leave(&err)
	return g.machine.state.Free(ctx)
}

// Outdated implements store.Storage.
func (g *Group) Outdated(_ context.Context, now time.Time, from []byte) (ops []store.Op, next []byte, err error) {
	if err := g.machine.enter(); err != nil {
		return ops, next, err
	}
	defer g.machine.leave(&err)
	return g.machine.state.outdated(now, g.clock.Corrections(), from)
}

// Pushed implements store.Storage.
func (g *Group) Pushed(_ context.Context, since time.Time) (at store.At, err error) {
	if err := g.machine.enter(); err != nil {
		return at, err
	}
	defer g.machine.leave(&err)
	if at = g.machine.state.now().pushed; at > 0 {
		return at, nil
	}
	return g.machine.state.before(since)
}
