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
	if int64(clock.Now()) < s.tightUntil.Load() {
		policy.TargetGarbageRatio = tightGarbage
	}
	return policy
}

// tightFor is how long after the last call of Free the store counts as full.
const tightFor = 10 * time.Second

// Free gives back the space of what was deleted. Pebble does so when new messages come, and a full
// store takes none. Call it every second or so while the store is full: Pebble goes on rewriting
// files in the background meanwhile.
func (s *State) Free(ctx context.Context) error {
	s.tightUntil.Store(math.MaxInt64)
	defer func() { s.tightUntil.Store(int64(clock.Now() + tightFor)) }()
	if s.freed.Swap(true) {
		return nil
	}
	s.mu.Lock()
	err := s.dropCheckLocked() // a check that nobody came for would keep every deleted row
	s.mu.Unlock()
	if err == nil {
		err = s.compact(ctx)
	}
	if err != nil {
		s.freed.Store(false)
	}
	return err
}

// compact ends with the member, like Flush. Pebble first waits for a flush, which a full disk never allows.
func (s *State) compact(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.fs.alive, cancel)()
	return s.db.Compact(ctx, []byte{0}, []byte{0xff}, false)
}
