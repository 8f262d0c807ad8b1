package raftgroup

import (
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// fsm counts what is applied, and notices a failed Restore. Raft only logs such a failure and goes
// on. The state machine then has neither the old nor the new state.
type fsm struct {
	raft.BatchingFSM
	fail    *failStop
	applied *atomic.Uint64 // see disk
}

func (f *fsm) ApplyBatch(logs []*raft.Log) []any {
	// After a restart, a state on disk gets entries that it has already.
	f.applied.Store(max(f.applied.Load(), logs[len(logs)-1].Index))
	return f.BatchingFSM.ApplyBatch(logs)
}

func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	snapshot, err := f.BatchingFSM.Snapshot()
	if err != nil {
		return nil, err
	}
	return ownSnapshot{snapshot}, nil
}

func (f *fsm) Restore(r io.ReadCloser) error {
	err := f.BatchingFSM.Restore(r)
	// The state machine may stop reading early. The checksum is compared only after the last byte,
	// and tells damage from any other failure, such as a newer version.
	if _, damage := io.Copy(io.Discard, r); damage != nil {
		err = damage
	}
	if err == nil {
		return nil
	}
	err = fmt.Errorf("the state machine could not restore its snapshot: %w", advise(err))
	if f.fail.running.Load() {
		f.fail.halt(err)
	}
	f.fail.fail(err)
	return err
}
