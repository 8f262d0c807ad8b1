package raftgroup

import (
	"cmp"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// configTracker knows the newest configuration in the log, and its index. Raft uses that one
// whether it is committed or not. raft.GetConfiguration returns it too, but v1.7.3 always says
// index 0. Without the index, a change cannot be made to depend on the configuration that it was
// decided for.
//
// Its methods are safe for concurrent use.
type configTracker struct {
	mu       sync.Mutex
	snapshot indexedConfig   // guarded by mu: of the newest snapshot; it outlives the whole log
	covered  uint64          // guarded by mu: the last entry in that snapshot
	list     []indexedConfig // guarded by mu: of the later entries, rising
	next     chan struct{}   // guarded by mu: closed when an entry adds a configuration; nil: nobody waits
}

type indexedConfig struct {
	index uint64
	raft.Configuration
}

// appended records that the log entry at index is a configuration. The order of the calls does not
// matter. At its start, Raft reads the last entry first, and may read old entries several times.
func (t *configTracker) appended(index uint64, c raft.Configuration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, known := slices.BinarySearchFunc(t.list, index, func(c indexedConfig, index uint64) int { return cmp.Compare(c.index, index) })
	if !known && index > t.covered {
		t.list = slices.Insert(t.list, i, indexedConfig{index, c})
		if t.next != nil {
			close(t.next)
			t.next = nil
		}
	}
}

func (t *configTracker) awaitNext() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.next == nil {
		t.next = make(chan struct{})
	}
	return t.next
}

// truncated records that the log has lost index and all later entries.
func (t *configTracker) truncated(index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.list = slices.DeleteFunc(t.list, func(c indexedConfig) bool { return c.index >= index })
}

// installed records that a snapshot replaces the log up to its index, and all configurations up to
// there.
func (t *configTracker) installed(m *raft.SnapshotMeta) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.list = slices.DeleteFunc(t.list, func(c indexedConfig) bool { return c.index <= m.Index })
	t.snapshot, t.covered = indexedConfig{m.ConfigurationIndex, m.Configuration}, m.Index
}

// latest returns the newest configuration; the caller must not change it.
func (t *configTracker) latest() indexedConfig {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.list) == 0 {
		return t.snapshot
	}
	return t.list[len(t.list)-1]
}
