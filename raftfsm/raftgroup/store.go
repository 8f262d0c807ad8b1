package raftgroup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"imroute/mesh/wire"
)

// Store is one member of the Raft group. Its methods are safe for concurrent use. No goroutine ever
// holds two of the package's locks.
type Store struct {
	// Fixed after Open.
	cfg    Config
	fail   *failStop
	disk   *disk
	stable *stable
	snaps  *snapStore
	fsm    *fsm
	trans  *transport
	raft   *raft.Raft

	hadState bool // the folder belonged to a cluster: it had entries, a snapshot or a term

	ctx    context.Context // ends when Close begins
	cancel context.CancelFunc
	done   chan struct{} // closed by over, once Raft has ended or failed and answers no more
	over   func()
	calls  sync.WaitGroup // calls between begin and end
	loops  sync.WaitGroup // the store's own goroutines

	leader    atomic.Pointer[published]
	handsOver atomic.Bool  // see TransferLeadership
	proposals atomic.Int32 // in flight; counted before handsOver is read
	trailing  sync.Mutex   // guards changes of Raft's reloadable settings
	retention retention

	closing  sync.Once
	closeErr error // set within closing

	mu     sync.Mutex
	closed bool // guarded by mu
}

// Open opens the folder, restores the FSM from the newest snapshot and starts Raft. Without any
// state, the member waits for Bootstrap, or until a leader adds it. A damaged or missing part is an
// error that wraps ErrDamaged and says what to do. Open does not call Fatal. If it fails, it has
// closed cfg.Layer.
func Open(cfg Config) (*Store, error) {
	s, err := openFolder(cfg)
	if err != nil {
		return nil, err
	}
	s.trans = newTransport(s.cfg)
	s.trans.reach, s.trans.durable, s.trans.configs = s.reach, s.disk.durable, s.disk.configs
	s.trans.leader, s.trans.sendSnapshot, s.trans.ownEntry = &s.leader, s.sendSnapshot, s.ownEntry
	s.trans.conns.serveSide.Store(new(s.serveSide))
	if err := s.startRaft(); err != nil {
		return nil, errors.Join(err, s.abort())
	}
	s.loops.Go(s.watchLeader)
	s.loops.Go(s.takeSnapshots)
	return s, nil
}

// openFolder does everything but start Raft.
func openFolder(cfg Config) (*Store, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		if cfg.Layer != nil {
			err = errors.Join(err, cfg.Layer.Close())
		}
		return nil, err
	}
	s := &Store{cfg: cfg, done: make(chan struct{})}
	s.over = sync.OnceFunc(func() { close(s.done) })
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.leader.Store(&published{changed: make(chan struct{})})
	s.fail = newFailStop(cfg.Logger, func(err error) {
		s.hush()
		s.over() // a write that hangs never answers
		cfg.Fatal(err)
	})
	err := s.openDisk()
	if err == nil {
		err = s.checkFolder()
	}
	if err == nil {
		err = s.stable.loadFloor(cfg.VoteFloor)
	}
	if err != nil {
		return nil, errors.Join(err, s.abort())
	}
	return s, nil
}

func (s *Store) openDisk() error {
	if err := os.MkdirAll(s.cfg.Dir, 0o700); err != nil {
		return fmt.Errorf("create the folder for the Raft log: %w", err)
	}
	open := openBoltLog
	if s.cfg.SegmentBytes > 0 {
		open = func(dir string) (db, error) { return openSegments(dir, s.cfg) }
	}
	b, err := open(s.cfg.Dir)
	if err != nil {
		return err
	}
	if s.cfg.wrapDB != nil {
		b = s.cfg.wrapDB(b)
	}
	s.disk = &disk{
		db: b, fail: s.fail, deadline: s.cfg.StoreDeadline, configs: new(configTracker), writes: make(chan struct{}, 1),
		local: raft.ServerID(s.cfg.Local.String()), overlap: s.cfg.Overlap, beforeWrite: s.cfg.BeforeWrite,
	}
	s.stable = &stable{disk: s.disk}
	s.fsm = &fsm{BatchingFSM: s.cfg.FSM, fail: s.fail, applied: &s.disk.applied}
	if s.snaps, err = openSnapshots(s.cfg.Dir, s.cfg.Logger, s.fail); err != nil {
		return err
	}
	s.disk.newest = s.snaps.last
	if m := s.snaps.last(); m != nil {
		s.disk.configs.installed(m)
	}
	s.snaps.installed = s.snapshotInstalled
	s.snaps.state, _ = s.cfg.FSM.(OnDisk)
	return nil
}

// checkFolder refuses a folder whose parts do not fit together: a log that follows no snapshot, a
// missing snapshot, or a lost term, and with it a lost vote. Raft would panic over the first, and
// start as a new node over the others.
func (s *Store) checkFolder() error {
	bad := func(format string, args ...any) error {
		return fmt.Errorf("%s: %w: %s; %s", s.cfg.Dir, ErrDamaged, fmt.Sprintf(format, args...), Advice)
	}
	var snap, snapTerm uint64
	if m := s.snaps.last(); m != nil {
		snap, snapTerm = m.Index, m.Term
	}
	first, err := guardIndex(s.disk.db.FirstIndex)
	if err != nil {
		return bad("the first entry of the Raft log: %v", err)
	}
	last, err := guardIndex(s.disk.db.LastIndex)
	if err != nil {
		return bad("the last entry of the Raft log: %v", err)
	}
	s.hadState = snap > 0 || last > 0
	term, _ := s.stable.getUint64(keyTerm) // the loop below reports errors
	if term == 1 && !s.hadState {
		// Only Bootstrap writes term 1, and then the first entry. The process ended in between.
		// With that term, Raft would refuse another Bootstrap, and never have a leader.
		if err := guard(func() error { return s.disk.db.Set([]byte(keyTerm), sealValue(keyTerm, make([]byte, 8))) }); err != nil {
			return fmt.Errorf("undo an interrupted bootstrap: %w", err)
		}
	}
	for _, key := range []string{keyTerm, keyVoteTerm, keySnapshot} {
		v, err := s.stable.getUint64(key)
		if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
			return bad("%s: %v", key, err)
		}
		s.hadState = s.hadState || v > 0
		switch {
		case key == keySnapshot && v > snap:
			return bad("the snapshot at index %d is missing", v)
		case key == keyTerm && v < snapTerm:
			return bad("a snapshot is of term %d, the log knows of term %d only: its terms and votes are lost", snapTerm, v)
		}
	}
	if end := readEnd(s.cfg.Dir); s.cfg.SegmentBytes == 0 && !s.cfg.salvage {
		if term < end.scope || term == end.scope && max(last, snap) < end.index {
			return bad("the log had entry %d of term %d, and now ends at entry %d in term %d", end.index, end.scope, last, term)
		}
	}
	if last < snap && last > 0 && s.disk.gapless() {
		// The process ended after it had installed a leader's snapshot, and before it deleted the
		// log. Such a log could not go on behind the snapshot.
		if err := guard(func() error { return s.disk.db.DeleteRange(first, last) }); err != nil {
			return bad("the log before the snapshot could not be deleted: %v", err)
		}
		last = 0
	}
	if last > snap && first > snap+1 {
		return bad("the log begins at index %d, the newest snapshot ends at %d: what lies between is missing", first, snap)
	}
	if err := s.checkMark(last); err != nil {
		return err
	}
	if s.cfg.RequireState && !s.hadState {
		return bad("this node was a member of a cluster, but its Raft log is empty")
	}
	return nil
}

const protocolVersion = 3

func (s *Store) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.ProtocolVersion = protocolVersion
	c.LocalID = raft.ServerID(s.cfg.Local.String())
	c.HeartbeatTimeout = s.cfg.Heartbeat
	c.ElectionTimeout = s.cfg.Election
	c.LeaderLeaseTimeout = s.cfg.Heartbeat
	c.CommitTimeout = s.cfg.CommitInterval
	c.MaxAppendEntries = s.cfg.MaxAppendEntries
	c.BatchApplyCh = true
	// A removed node has to keep answering, because it may never learn of its removal (issue 524).
	// The caller decides when it ends.
	c.ShutdownOnRemove = false
	// takeSnapshots decides when to take a snapshot, by bytes.
	c.SnapshotThreshold = math.MaxUint64
	c.SnapshotInterval = 24 * time.Hour
	c.TrailingLogs = s.cfg.TrailingLogs
	c.Logger = newRaftLog(s.cfg.Logger)
	// go-metrics would need a global sink. Stats has our figures.
	c.NoLegacyTelemetry = true
	return c
}

func (s *Store) startRaft() error {
	logs, err := newLogCache(2*s.cfg.MaxAppendEntries, s.disk, s.trans.logGrows)
	if err != nil {
		return err
	}
	s.raft, err = apart(s, func() (*raft.Raft, error) {
		return raft.NewRaft(s.raftConfig(), s.fsm, retainingLog{logs, s}, s.stable, guardedSnapshots{s.snaps, s.disk}, s.trans)
	})
	switch {
	case s.fail.hasFailed() != nil:
		return s.fail.err
	case errors.Is(err, ErrDamaged):
		return fmt.Errorf("start Raft: %w; %s", err, Advice)
	case err != nil:
		return fmt.Errorf("start Raft: %w", err)
	}
	s.disk.raft.Store(s.raft)
	s.nextSnapshotAt()
	s.fail.running.Store(true)
	return s.fail.hasFailed() // a failure since the switch, not yet reported
}

// apart calls fn in a goroutine of its own, because the stores below Raft end the goroutine that
// meets a failure. fn reads the log, which counts as written since the snapshot.
func apart[T any](s *Store, fn func() (T, error)) (T, error) {
	s.disk.counting.Store(true)
	defer s.disk.counting.Store(false)
	type outcome struct {
		v   T
		err error
	}
	result := make(chan outcome, 1)
	go func() {
		r := outcome{err: ErrClosed}
		defer func() { result <- r }()
		r.err = guard(func() (err error) {
			r.v, err = fn()
			return err
		})
	}()
	var r outcome
	select {
	case r = <-result:
	case <-s.fail.failed:
		select {
		case r = <-result:
		case <-time.After(closeGrace): // the write may never end
		}
	}
	return r.v, r.err
}

// HasState tells whether this member belongs to a cluster.
func (s *Store) HasState() bool { return s.LastIndex() > 0 || s.Term() > 0 }

// Bootstrap bootstraps a cluster with these voters, or with this node as its only one. Each voter may
// call it, with the same voters. The last one that is named stands for election at once, because
// a caller waits for the new cluster. It returns ErrHasState if there is any state.
func (s *Store) Bootstrap(voters ...wire.NodeID) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.end()
	first := len(voters) > 0 && voters[len(voters)-1] == s.cfg.Local
	if len(voters) == 0 {
		voters = []wire.NodeID{s.cfg.Local}
	}
	var c raft.Configuration
	for _, v := range voters {
		id := raft.ServerID(v.String())
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: id, Address: raft.ServerAddress(id)})
	}
	err := s.await(context.Background(), func() error { return s.answer(s.raft.BootstrapCluster(c)) })
	if errors.Is(err, raft.ErrCantBootstrap) {
		return ErrHasState
	}
	if err == nil && first {
		return s.standNow()
	}
	return err
}

// standNow makes a member that has never had a leader stand for election. Raft checks for a leader
// at once when its time-out gets shorter.
func (s *Store) standNow() error {
	s.trailing.Lock() // setTrailing reloads the configuration, too
	defer s.trailing.Unlock()
	usual := s.raft.ReloadableConfig()
	longer := usual
	longer.HeartbeatTimeout++
	longer.ElectionTimeout++
	return errors.Join(s.raft.ReloadConfig(longer), s.raft.ReloadConfig(usual))
}

// Close ends Raft and closes the folder and the layer. It returns when every goroutine of the store
// has ended. Calls under way return first, with ErrUnknown if their outcome is not known. If the
// disk hangs, Close gives up after StoreDeadline and some seconds, and after Fatal in some seconds.
// Close does not hand leadership over: see TransferLeadership.
func (s *Store) Close() error {
	s.closing.Do(func() { s.closeErr = s.abort() })
	return s.closeErr
}

// closeGrace is how long Close waits for a disk that does not answer.
const closeGrace = 5 * time.Second

// abort undoes as much of Open as was done.
func (s *Store) abort() error {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.fail.closing.Store(true)
	ended := make(chan error, 1)
	go func() { ended <- s.shutdown() }()
	patience := closeGrace
	if s.fail.hasFailed() == nil {
		patience += s.cfg.StoreDeadline
	}
	late := time.NewTimer(patience)
	defer late.Stop()
	select {
	case err := <-ended:
		return err
	case <-late.C:
		return fmt.Errorf("the Raft store did not close within %v: the disk does not answer", patience)
	}
}

func (s *Store) shutdown() (err error) {
	var down raft.Future
	if s.raft != nil {
		down = s.raft.Shutdown()
	}
	// Close the streams first. Raft's goroutines would otherwise wait for answers until RPCTimeout.
	if s.trans != nil {
		err = s.trans.Close()
	} else {
		err = s.cfg.Layer.Close()
	}
	if down != nil {
		err = errors.Join(err, down.Error())
	}
	s.over()
	s.calls.Wait()
	s.loops.Wait()
	if s.disk != nil {
		if w := s.disk.behind.Load(); w != nil {
			<-w.ended
		}
		err = errors.Join(err, guard(s.disk.db.Close))
	}
	return err
}

// hush ends Raft's connections. A leader's heartbeats do not depend on its disk. Without hush, a
// member whose disk hangs would stay leader until its process ends, which may hang as well.
func (s *Store) hush() {
	if s.trans != nil {
		_ = s.trans.Close() // always nil
	}
}

// begin counts a call, so that Close waits for it. Unless it returns an error, the caller must call
// end.
func (s *Store) begin() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return ErrClosed
	}
	s.calls.Add(1)
	return nil
}

func (s *Store) end() { s.calls.Done() }
