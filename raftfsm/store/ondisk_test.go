package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"imroute/testdata/wait"
)

// indexFSM is an OnDisk whose state is its index. A copy has that twice.
type indexFSM struct{ index, copies atomic.Uint64 }

func (f *indexFSM) Index() uint64         { return f.index.Load() }
func (f *indexFSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

func (f *indexFSM) ApplyBatch(logs []*raft.Log) []any {
	f.index.Store(max(f.Index(), logs[len(logs)-1].Index))
	return make([]any, len(logs))
}

func (f *indexFSM) Snapshot() (raft.FSMSnapshot, error) {
	return Mark{Index: f.Index(), Flush: func() error { return nil }}, nil
}

func (f *indexFSM) Copy() (io.ReadCloser, int64, error) {
	return io.NopCloser(bytes.NewReader(bytes.Repeat(num(f.Index()), 2))), 2 * MarkSize, nil
}

func (f *indexFSM) Restore(r io.ReadCloser) error {
	b, err := io.ReadAll(r)
	if len(b) > MarkSize {
		f.index.Store(binary.BigEndian.Uint64(b[MarkSize:]))
		f.copies.Add(1)
	}
	return err
}

// Without a Copier, a copy is checked by CheckCopy and restored from a snapshot.
func TestCopyWithoutCopier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, state := newHub(), new(indexFSM)
		lead := open(t, h, 1, t.TempDir(), func(c *Config) { c.FSM, c.TrailingLogs = new(indexFSM), 1 })
		must(t, lead.Bootstrap())
		waitLeads(t, lead)
		for range 5 {
			_, _, err := lead.Propose(within(t), num(1))
			must(t, errors.Join(err, lead.Snapshot(within(t))))
		}
		var checks atomic.Int32
		open(t, h, 2, t.TempDir(), func(c *Config) {
			c.FSM = state
			c.CheckCopy = func(io.Reader) error {
				if checks.Add(1) == 1 {
					return ErrDamaged
				}
				return nil
			}
		})
		must(t, lead.AddNonvoter(within(t), 2))
		wait.Until(t, "the new member's state", func() bool { return state.Index() == lead.LastIndex() })
		synctest.Wait()
		if checks.Load() != 2 || state.copies.Load() != 1 {
			t.Errorf("%d copies were checked and %d restored, want 2 and 1", checks.Load(), state.copies.Load())
		}
	})
}
