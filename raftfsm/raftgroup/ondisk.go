package raftgroup

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// OnDisk is a state machine that keeps its state in files of its own. Its snapshots are marks: they
// only say how far the state on the disk has come. So no state is written twice. A member that is
// too far behind gets the whole state.
type OnDisk interface {
	raft.BatchingFSM
	// Index returns the last entry that the state has. After a restart, ApplyBatch gets entries
	// that the state has already, and must skip them.
	Index() uint64
	Copier
}

// Copier moves the files of an OnDisk state between members, so that they are written only once. Its
// methods may be called from any goroutine.
type Copier interface {
	// Send transfers the state to Receive at another member. It returns a receipt for Stage there,
	// which is longer than a mark.
	Send(to io.ReadWriter) (receipt []byte, err error)
	// Receive stores a copy beside the state. After a failure it keeps what a later call can use.
	Receive(from io.ReadWriter) error
	// Stage reads a receipt, or a whole state from a backup, up to io.EOF. It returns the last entry
	// and the size of that copy once the copy is checked and durable. Restore then gets a mark of
	// that entry, perhaps after a restart, and must replace the state by the copy.
	Stage(r io.Reader) (index uint64, size int64, err error)
	// Size returns the approximate bytes of a copy.
	Size() uint64
}

// MarkSize is the size of a mark. A copy of a state is larger.
const MarkSize = 8

// Mark is a raft.FSMSnapshot that says how far the state has come. Flush returns once the state has
// that entry on the disk.
type Mark struct {
	Index uint64
	Flush func() error
}

// Persist implements raft.FSMSnapshot.
func (m Mark) Persist(sink raft.SnapshotSink) error {
	err := m.Flush()
	if err == nil {
		_, err = sink.Write(binary.BigEndian.AppendUint64(nil, m.Index))
	}
	if err != nil {
		_ = sink.Cancel() // err is the reason
		return err
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (Mark) Release() {}

// checkMark refuses a log that ends before the state does: a disk has lost acknowledged entries.
func (s *Store) checkMark(last uint64) error {
	state, ok := s.cfg.FSM.(OnDisk)
	if !ok {
		return nil
	}
	at := state.Index()
	s.disk.applied.Store(at)
	if at <= last {
		return nil
	}
	// A leader's snapshot replaces the log. The state that comes with it may be newer than the
	// snapshot: see sendcopy.go.
	marked, err := s.snaps.mark()
	if err == nil && at > marked {
		err = fmt.Errorf("the state has entry %d, and the Raft log ends at %d", at, max(last, marked))
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %w; %s", s.cfg.Dir, ErrDamaged, err, Advice)
	}
	return nil
}

// mark returns the last entry that the state in the newest snapshot has, or 0 without a snapshot.
func (s *snapStore) mark() (uint64, error) {
	m := s.last()
	if m == nil {
		return 0, nil
	}
	_, f, _, err := s.open(m.ID + snapSuffix)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var b [MarkSize]byte
	_, err = io.ReadFull(f, b[:])
	return max(m.Index, binary.BigEndian.Uint64(b[:])), err
}
