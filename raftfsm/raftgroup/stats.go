package raftgroup

import (
	"io/fs"
	"math"
	"os"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Stats is the state of a Store at about one moment. Indexes are those of the Raft log.
type Stats struct {
	State         string // "Follower", "Candidate", "Leader", "Shutdown"; "Failed" after Fatal
	Term          uint64
	CommitIndex   uint64
	LastLog       uint64
	SnapshotIndex uint64 // 0: there is no snapshot
	SnapshotTerm  uint64
	SnapshotBytes int64

	// LastContact is how long ago the member had contact with the leader: 0 on the leader, -1 if never.
	LastContact time.Duration
	// StoreBytes is the size of the log's files.
	StoreBytes int64
	// Fsync is how long durable writes took: appends, votes, terms, compaction.
	Fsync Histogram
}

// Histogram counts durations. Counts[i] has those above Bounds[i-1] and up to Bounds[i]. The last
// count has no upper bound. The caller owns the slices.
type Histogram struct {
	Bounds []time.Duration
	Counts []uint64
	Count  uint64
	Sum    time.Duration
	Max    time.Duration
}

// Quantile returns an upper bound of the q-quantile (0 < q ≤ 1), or 0 if nothing was counted.
func (h Histogram) Quantile(q float64) time.Duration {
	rank := uint64(math.Ceil(q * float64(h.Count)))
	for i, n := range h.Counts {
		if n >= rank && h.Count > 0 {
			if i == len(h.Bounds) {
				return h.Max
			}
			return min(h.Bounds[i], h.Max)
		}
		rank -= n
	}
	return h.Max
}

// The buckets are powers of two from 32 µs to 33 s.
const (
	firstBound = 32 * time.Microsecond
	numBounds  = 21
)

// Durations collects a Histogram without a lock. Its methods are safe for concurrent use.
type Durations struct {
	counts [numBounds + 1]atomic.Uint64
	sum    atomic.Int64
	max    atomic.Int64
}

// Add counts a duration.
func (h *Durations) Add(d time.Duration) {
	i := 0
	for b := firstBound; i < numBounds && d > b; b *= 2 {
		i++
	}
	h.counts[i].Add(1)
	h.sum.Add(int64(d))
	for m := h.max.Load(); int64(d) > m && !h.max.CompareAndSwap(m, int64(d)); m = h.max.Load() {
	}
}

// Read returns what was counted so far.
func (h *Durations) Read() Histogram {
	r := Histogram{Sum: time.Duration(h.sum.Load()), Max: time.Duration(h.max.Load())}
	for b, i := firstBound, 0; i < numBounds; b, i = b*2, i+1 {
		r.Bounds = append(r.Bounds, b)
	}
	for i := range h.counts {
		n := h.counts[i].Load()
		r.Counts = append(r.Counts, n)
		r.Count += n
	}
	return r
}

// Stats returns the state. It may be called at any time.
func (s *Store) Stats() Stats {
	st := Stats{
		State: s.raft.State().String(), Term: s.raft.CurrentTerm(), CommitIndex: s.raft.CommitIndex(),
		LastLog: s.raft.LastIndex(), LastContact: -1, Fsync: s.disk.fsync.Read(),
	}
	switch at := s.raft.LastContact(); {
	case s.raft.State() == raft.Leader:
		st.LastContact = 0
	case !at.IsZero():
		st.LastContact = time.Since(at)
	}
	if s.fail.hasFailed() != nil {
		st.State = "Failed"
	}
	if m := s.snaps.last(); m != nil {
		st.SnapshotIndex, st.SnapshotTerm, st.SnapshotBytes = m.Index, m.Term, m.Size
	}
	dir := os.DirFS(s.cfg.Dir)
	segments, _ := fs.Glob(dir, segmentsDir+"/*") // the pattern is valid
	for _, file := range append(segments, boltFile) {
		if fi, err := fs.Stat(dir, file); err == nil {
			st.StoreBytes += fi.Size()
		}
	}
	return st
}
