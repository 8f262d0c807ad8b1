package raftgroup

import (
	"slices"

	"github.com/hashicorp/raft"
)

// maxCachedEntry is the size in bytes of the largest entry that stays in memory.
const maxCachedEntry = 2 << 20

// logCache keeps the latest entries in memory, except large ones: Raft's cache counts only entries.
// It holds no outdated entry under the index of a large one, because Raft deletes entries before it
// replaces them, and that empties the cache.
type logCache struct {
	*raft.LogCache
	disk  raft.LogStore
	grows func(last uint64) // called before each write
}

func newLogCache(entries int, disk raft.LogStore, grows func(last uint64)) (logCache, error) {
	cache, err := raft.NewLogCache(entries, disk)
	return logCache{LogCache: cache, disk: disk, grows: grows}, err
}

func (c logCache) StoreLog(l *raft.Log) error { return c.StoreLogs([]*raft.Log{l}) }

func (c logCache) StoreLogs(logs []*raft.Log) error {
	c.grows(logs[len(logs)-1].Index)
	if slices.ContainsFunc(logs, func(l *raft.Log) bool { return len(l.Data) > maxCachedEntry }) {
		return c.disk.StoreLogs(logs)
	}
	return c.LogCache.StoreLogs(logs)
}
