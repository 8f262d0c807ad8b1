package system

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// Skip is the time that a test has let pass at once. The nodes and guests of one cluster share it, and add it to the time of
// day. Leases and time-outs know nothing of it. The zero value is ready, and its methods are safe for concurrent use.
type Skip struct {
	total atomic.Int64

	mu        sync.Mutex // held during Add
	followers []Follower
}

// Follower ends the waits of a node that d has shortened.
type Follower func(ctx context.Context, d time.Duration) error

// Total returns all the time that has been skipped. s may be nil.
func (s *Skip) Total() time.Duration {
	if s == nil {
		return 0
	}
	return time.Duration(s.total.Load())
}

// Follow has f called after each Add from now on. s may be nil.
func (s *Skip) Follow(f Follower) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.followers = append(s.followers, f)
}

// Add lets d pass, and returns when all followers have.
func (s *Skip) Add(ctx context.Context, d time.Duration) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total.Add(int64(d))
	for _, follow := range s.followers {
		err = errors.Join(err, follow(ctx, d))
	}
	return err
}
