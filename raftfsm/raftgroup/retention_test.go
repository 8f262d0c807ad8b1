package raftgroup

import (
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// withSpare begins with unlimited space. Each entry of fillSegments fills a file, and is worth a snapshot.
func withSpare(spare *atomic.Uint64, trailing uint64) option {
	spare.Store(math.MaxInt64)
	return func(c *Config) {
		c.SegmentBytes, c.SnapshotBytes, c.TrailingLogs, c.Spare = smallSegment, smallSegment, trailing, spare.Load
	}
}

// fillSegments writes entries, and postpones the snapshots that they would cause.
func fillSegments(t *testing.T, lead *node, entries int) {
	lead.disk.snapBytes.Store(math.MaxInt64)
	for range entries {
		_, _, err := lead.Propose(within(t), append(num(1), make([]byte, smallSegment)...))
		must(t, err)
	}
}

// entriesAfterIdling returns the length of the log after some checks without a write.
func entriesAfterIdling(t *testing.T, n *node) uint64 {
	time.Sleep(3 * releaseEvery)
	synctest.Wait()
	first, err := n.disk.FirstIndex()
	must(t, err)
	return n.LastIndex() - first + 1
}

func TestIdleMemberShortensItsLogAfterLateSnapshot(t *testing.T) {
	for name, trailing := range map[string]uint64{"to a small log": 1, "to TrailingLogs": smallLog + 2} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := single(t, t.TempDir(), withSpare(new(atomic.Uint64), trailing))
				fillSegments(t, n, 4*smallLog)
				must(t, n.Snapshot(within(t)))
				if got := entriesAfterIdling(t, n); got != trailing {
					t.Errorf("the log has %d entries, want %d", got, trailing)
				}
				newest := n.snaps.last().ID
				entriesAfterIdling(t, n)
				if n.snaps.last().ID != newest {
					t.Error("snapshots continue although they can drop nothing")
				}
			})
		})
	}
}

func TestIdleMemberShortensTheLogOfAFormerProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, config := t.TempDir(), withSpare(new(atomic.Uint64), 1)
		n := single(t, dir, config)
		fillSegments(t, n, 4*smallLog)
		must(t, n.Snapshot(within(t)))
		must(t, n.Close())
		n = open(t, newHub(), 1, dir, config)
		waitLeads(t, n)
		mustPropose(t, n, 1) // Raft takes no snapshot before this process has applied an entry
		if got := entriesAfterIdling(t, n); got >= smallLog {
			t.Errorf("the log has %d entries, want fewer than %d", got, smallLog)
		}
	})
}

func TestIdleMemberReleasesWhatARequestedSnapshotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const missed = smallLog / 2
		var spare atomic.Uint64
		nodes := cluster(t, newHub(), withSpare(&spare, 1))
		lead := leaderOf(t, nodes...)
		must(t, others(nodes, lead)[0].Close())
		fillSegments(t, lead, missed)
		for range 2 { // the first one keeps all entries anyway
			must(t, lead.Snapshot(within(t)))
			time.Sleep(time.Second)
		}
		if got := entriesAfterIdling(t, lead); got <= missed {
			t.Fatalf("the log has %d entries, and a member needs %d", got, missed+1)
		}
		spare.Store(0)
		if got := entriesAfterIdling(t, lead); got != 1 {
			t.Errorf("the log has %d entries on a full disk, want 1", got)
		}
	})
}
