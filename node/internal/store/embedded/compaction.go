package embedded

import (
	"context"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/base/clock"
)

// Pebble keeps payloads in blob files, and rewrites one once this share of all of them is deleted.
const (
	usualGarbage = .2
	tightGarbage = .02 // while the store is full
)

// blobPolicy is asked by Pebble before each flush and compaction.
func (s *State) blobPolicy() pebble.ValueSeparationPolicy {
	// There is no RewriteMinimumAge. Pebble notices that a file has reached it only when something
	// is written, and nothing is written to a full store.
	policy := pebble.ValueSeparationPolicy{Enabled: true, MinimumSize: 128, MaxBlobReferenceDepth: 10, TargetGarbageRatio: usualGarbage}
	if s.isTight() {
		policy.TargetGarbageRatio = tightGarbage
	}
	return policy
}

// tightFor is how long after the last call of Free the store counts as full.
const tightFor = 10 * time.Second

func (s *State) isTight() bool { return int64(clock.Now()) < s.tightUntil.Load() }

// worthCompacting is how many bytes a batch of a full store must replace to cause another compaction. Such a store still
// replaces small rows all the time, for read marks and loads.
const worthCompacting = 64 << 10

// noteGarbage follows each batch.
func (s *State) noteGarbage(b *batch) {
	garbage := s.garbage.Add(b.garbage)
	if b.deletes || len(b.gone) > 0 || b.first > s.first || garbage >= worthCompacting || !s.isTight() {
		s.freed.Store(false)
	}
}

// maxUncounted bounds how much more than its limit a state may take on the disk, until Free has compacted it.
const maxUncounted = 256 << 20

// LiveSize is Size without the former values of attributes, which a compaction would give back. Ids overwrite their state
// all the time, so those values can take several times the space of the present ones.
//
// Pebble may have dropped some of them by itself, so the result can be too low. That ends with the next call of Free.
func (s *State) LiveSize() uint64 {
	m := s.db.Metrics()
	blobs := &m.BlobFiles
	uncounted := s.garbage.Load() + uint64(m.Compact.InProgressBytes) +
		m.Table.Local.ObsoleteSize + m.Table.Local.ZombieSize + blobs.Local.ObsoleteSize + blobs.Local.ZombieSize
	if blobs.ValueSize > blobs.ReferencedValueSize { // Free has ended, and Pebble is still rewriting these files
		uncounted += uint64(float64(blobs.LiveSize) * (1 - float64(blobs.ReferencedValueSize)/float64(blobs.ValueSize)))
	}
	size := s.sizeOf(m)
	return size - min(size, uncounted, maxUncounted)
}

// Free gives back the space of what was deleted. Pebble does so when new messages come, and a full
// store takes none. Call it every second or so while the store is full: Pebble goes on rewriting
// files in the background meanwhile.
func (s *State) Free(ctx context.Context) error {
	s.tightUntil.Store(math.MaxInt64)
	defer func() { s.tightUntil.Store(int64(clock.Now() + tightFor)) }()
	if s.freed.Swap(true) {
		return nil
	}
	garbage := s.garbage.Load()
	s.mu.Lock()
	err := s.dropCheckLocked() // a check that nobody came for would keep every deleted row
	s.mu.Unlock()
	if err == nil {
		err = s.compact(ctx)
	}
	if err != nil {
		s.freed.Store(false)
		return err
	}
	s.garbage.Add(-garbage)
	return nil
}

// compact ends with the member, like Flush. Pebble first waits for a flush, which a full disk never allows.
func (s *State) compact(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.fs.alive, cancel)()
	return s.db.Compact(ctx, []byte{0}, []byte{0xff}, false)
}
