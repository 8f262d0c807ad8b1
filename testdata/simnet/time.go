package simnet

import (
	"context"
	"os"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/node/clock"
	"imroute/node/datadir"
	"imroute/testdata/wait"
)

// Run is synctest.Test with a watchdog. Virtual time stands still if a goroutine waits for a real socket,
// or for a mutex that a sleeping goroutine holds. Run then panics with all stacks. Nodes also need
// clock.UseRuntime.
func Run(t *testing.T, test func(*testing.T)) {
	t.Helper()
	tick, stop := Watch(t)
	defer stop()
	synctest.Test(t, func(t *testing.T) {
		go tick(t.Context())
		test(t)
	})
}

// Watch is the watchdog of Run. Call it outside of the bubble, and run tick inside.
func Watch(t *testing.T) (tick func(context.Context), stop func()) {
	var moved atomic.Bool
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		for clock.Sleep(ctx, wait.Patience) {
			if !moved.Swap(false) {
				debug.SetTraceback("all")
				panic(t.Name() + `: virtual time stands still; look for a goroutine of its bubble that is not "durable" below`)
			}
		}
	}()
	return func(ctx context.Context) {
		for clock.Sleep(ctx, time.Second) {
			moved.Store(true)
		}
	}, stop
}

// TempDir returns a folder with cheap fsyncs if the machine has one with enough space.
func TempDir(t testing.TB) string {
	const memory = "/dev/shm"
	if free, err := datadir.Free(memory); err == nil && free > 1<<30 {
		if dir, err := os.MkdirTemp(memory, "imroute-sim-"); err == nil {
			t.Cleanup(func() { _ = os.RemoveAll(dir) })
			return dir
		}
	}
	return t.TempDir()
}
