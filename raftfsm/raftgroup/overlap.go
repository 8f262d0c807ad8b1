package raftgroup

import (
	"math"
	"slices"

	"github.com/hashicorp/raft"
)

// Raft's leader writes an entry to its own disk, and only then sends it. So a commit takes two
// syncs in a row. With Config.Overlap, StoreLogs returns while the leader's write is in progress,
// and the disks of all members work at the same time. With syncs of 5 ms, one message is stored in
// 10 ms instead of 17. With syncs of 0.25 ms it gains a tenth.
//
// Raft then counts the leader's copy too early. Three rules make that harmless:
//
//   - The transport holds back a follower's answer until the leader has these entries on its disk.
//     Raft commits nothing without such an answer.
//   - A single voter needs no answer, so its writes never overlap. A change of the voters never
//     does either.
//   - Every other use of the disk waits for the write. A former leader stores the new term before
//     it acknowledges anything, so its log is durable by then.

// ownWrite is a write of the leader that may be in progress.
type ownWrite struct {
	first uint64        // the first entry
	ended chan struct{} // closed after ok was set
	ok    bool
}

// everything is an index behind all entries.
const everything = math.MaxUint64

// mayOverlap tells whether the followers may get these entries before they are on this disk.
func (d *disk) mayOverlap(logs []*raft.Log) bool {
	r := d.raft.Load()
	if !d.overlap || r == nil || r.State() != raft.Leader || slices.ContainsFunc(logs, func(l *raft.Log) bool { return l.Type != raft.LogCommand }) {
		return false
	}
	return slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		return s.Suffrage == raft.Voter && s.ID != d.local
	})
}

// writeBehind is write on a goroutine of its own. Close waits for it.
func (d *disk) writeBehind(first uint64, what string, fn func() error) {
	d.settle(everything)
	w := &ownWrite{first: first, ended: make(chan struct{})}
	d.behind.Store(w)
	go func() {
		defer close(w.ended) // a failure ends this goroutine
		d.writeNow(what, fn)
		w.ok = true
	}()
}

// durable waits until the entries up to index are on the disk. It returns false if that failed.
func (d *disk) durable(index uint64) bool {
	w := d.behind.Load()
	if w == nil || index < w.first {
		return true
	}
	select {
	case <-w.ended:
		return w.ok
	case <-d.fail.failed:
		return false
	}
}

// settle is durable for Raft's goroutines, which end after a failure.
func (d *disk) settle(index uint64) {
	if !d.durable(index) {
		d.fail.halt(nil)
	}
}
