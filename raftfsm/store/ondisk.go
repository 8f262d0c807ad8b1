package store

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
	// Copy returns the whole state in the form that Restore reads, and its size. It begins with a
	// mark: an entry behind which the copy has nothing, in eight bytes.
	Copy() (io.ReadCloser, int64, error)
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
	// snapshot: see openCopy.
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

// openCopy opens the newest snapshot for a member that is behind. In place of a mark, that member
// gets the state. The state may be newer than the mark: Raft sends the entries behind the mark
// next, and the member skips those that it has.
func (s *snapStore) openCopy(m *raft.SnapshotMeta, mark io.ReadCloser) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if err := mark.Close(); err != nil {
		return nil, nil, err
	}
	r, size, err := s.state.Copy()
	if err != nil {
		return nil, nil, fmt.Errorf("copy the state for a member that is behind: %w", err)
	}
	m.Size = size
	return m, r, nil
}
