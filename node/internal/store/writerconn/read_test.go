package writerconn

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// TestReadOutlastsWriter: a query is repeated until the next writer answers, but not forever.
func TestReadOutlastsWriter(t *testing.T) {
	clock.UseRuntime()
	for name, c := range map[string]struct {
		election time.Duration
		final    bool
		want     wire.NodeID
	}{
		"short election": {election: time.Second, want: 2},
		"long election":  {election: time.Minute},
		"final error":    {election: time.Second, final: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			writer := func() wire.NodeID {
				if time.Since(began) < c.election {
					return 0
				}
				return 2
			}
			r := NewReader(writer, func(_ context.Context, to wire.NodeID, _, reply any) error {
				*reply.(*wire.NodeID) = to
				return nil
			})
			var got wire.NodeID
			err := r.Repeat(t.Context(), 5*time.Second, func() (bool, error) { return c.final, r.Ask(t.Context(), nil, &got) })
			if got != c.want || errors.Is(err, ErrNoWriter) != (c.want == 0) || time.Since(began) > 6*time.Second {
				t.Errorf("%s: node %d answered after %v: %v", name, got, time.Since(began), err)
			}
		})
	}
}

// TestReadsTakeTurns: a crowd of queries waits at its node, and does not hold up the node's own.
func TestReadsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := make(chan struct{}, 4*readsAtOnce)
		r := NewReader(func() wire.NodeID { return 1 }, func(ctx context.Context, _ wire.NodeID, _, _ any) error {
			calls <- struct{}{}
			<-ctx.Done()
			return ctx.Err()
		})
		ctx, cancel := context.WithCancel(t.Context())
		var asking sync.WaitGroup
		for range 2 * readsAtOnce {
			asking.Go(func() {
				if err := r.Ask(ctx, nil, nil); !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
			})
		}
		asking.Go(func() { _ = r.AskNow(ctx, nil, nil) })
		synctest.Wait()
		if len(calls) != readsAtOnce+1 {
			t.Errorf("%d calls are in progress, want %d", len(calls), readsAtOnce+1)
		}
		cancel()
		asking.Wait()
	})
}
