package raftgroup

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
)

// Under steady load, the log has at most three spans between snapshots, and its file stops growing.
func TestLogLevelsOff(t *testing.T) {
	const entryBytes, span = 256, 40 // the least number of entries between two snapshots; the most is half as much again
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		n := single(t, dir, func(c *Config) { c.SnapshotBytes, c.TrailingLogs = span*entryBytes, 1 })
		fileAfter := func(spans int) int64 {
			for range spans * span {
				_, _, err := n.Propose(within(t), append(num(1), make([]byte, entryBytes)...))
				must(t, err)
				synctest.Wait()
				first, err := guardIndex(n.disk.db.FirstIndex)
				must(t, err)
				if entries := n.LastIndex() - first + 1; entries > 3*span*3/2 {
					t.Fatalf("the log has %d entries at index %d", entries, n.LastIndex())
				}
			}
			file, err := os.Stat(filepath.Join(dir, boltFile))
			must(t, err)
			return file.Size()
		}
		// bbolt doubles a small file, and later spans may be longer than the first ones.
		if early, late := fileAfter(6), fileAfter(24); late > 2*early {
			t.Errorf("the file has grown from %d to %d bytes", early, late)
		}
	})
}
