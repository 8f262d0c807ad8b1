package mesh

import (
	"context"
	"testing"
	"time"
)

// A connection can end before the caller that waits for it runs again. The caller then sees an empty slot
// after a dial that did not fail.
func TestConnectionEndsBeforeItsCallerWakes(t *testing.T) {
	for name, result := range map[string]error{"own dial": nil, "crossed dial": errCrossed} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			s := &slot{kick: make(chan struct{}, 1), changed: make(chan struct{})}
			next := &link{}
			go func() {
				for _, l := range []*link{nil, next} {
					select {
					case <-s.kick:
					case <-ctx.Done():
						return
					}
					s.mu.Lock()
					s.started++
					s.finished++
					s.cur, s.lastErr = l, result
					s.changedLocked()
					s.mu.Unlock()
				}
			}()
			if got, err := s.get(ctx); got != next || err != nil {
				t.Fatalf("got %p, %v; want the next connection", got, err)
			}
		})
	}
}
