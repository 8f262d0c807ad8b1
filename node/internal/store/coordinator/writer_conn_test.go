package coordinator

import (
	"testing"
	"testing/synctest"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// foundedDriver is the driver of a cluster that has a store.
type foundedDriver struct{ store.Driver }

func (foundedDriver) Exists() bool { return true }

func TestStoreThatIsDownDelaysOnlyTheFirstLogins(t *testing.T) {
	clock.UseRuntime()
	synctest.Test(t, func(t *testing.T) {
		k := &Coordinator{driver: foundedDriver{}}
		for _, want := range []time.Duration{firstConnectionWait, 0} {
			began := time.Now()
			k.AwaitFirstConnection(t.Context())
			if waited := time.Since(began); waited < want || waited > want+changePauses.Max {
				t.Errorf("a login waited %v, want %v", waited, want)
			}
		}
	})
}
