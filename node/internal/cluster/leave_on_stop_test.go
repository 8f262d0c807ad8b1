package cluster

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/datadir"
)

// The goroutine that renews the lease may learn of the removal before the one that has proposed it.
func TestAStopWaitsForAnotherGoroutineThatEndsTheMembership(t *testing.T) {
	for name, c := range map[string]struct{ cleanUp, waits time.Duration }{
		"slow": {time.Second, time.Second},
		"hung": {time.Hour, removalTime},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := folder(t)
				var stops atomic.Int32
				m := &Member{
					Table: newTable(t),
					stop: func(error) {
						stops.Add(1)
						time.Sleep(c.cleanUp)
					},
					self:      &Self{cfg: Config{Dir: dir}, Peers: &Peers{dir: dir, kept: map[wire.NodeID]datadir.Member{}}},
					log:       slog.New(slog.DiscardHandler),
					cleanedUp: make(chan struct{}),
				}
				go m.Removed()
				synctest.Wait()

				began := time.Now()
				m.Removed()
				m.BeginLeaving(t.Context())()
				if waited := time.Since(began); waited != c.waits {
					t.Errorf("the stop waited for %v, want %v", waited, c.waits)
				}
				<-m.cleanedUp
				if stops.Load() != 1 {
					t.Errorf("the node was stopped %d times", stops.Load())
				}
			})
		})
	}
}
