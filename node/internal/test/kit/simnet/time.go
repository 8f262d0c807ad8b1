package simnet

import (
	"context"
	"os"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/testdata/kit/wait"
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
	t.Cleanup(func() { adviseSearch(t) })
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

// adviseSearch tells how to make a failure repeatable.
func adviseSearch(t *testing.T) {
	if dir, err := os.Getwd(); err == nil && t.Failed() && !Searched() {
		test, _, _ := strings.Cut(t.Name(), "/")
		t.Logf("This run had Go's own order of goroutines. To find a seed that fails each time: go run ./node/internal/test/fixedorder -for 5m %s '^%s$'", dir, test)
	}
}

// TempRoot returns the place for temporary folders: one with cheap fsyncs if the machine has one with enough space.
func TempRoot() string {
	const memory = "/dev/shm"
	if free, err := datadir.Free(memory); err == nil && free > 1<<30 && !Searched() {
		return memory
	}
	return os.TempDir()
}

// TempDir returns a folder in TempRoot.
func TempDir(t testing.TB) string {
	dir, err := os.MkdirTemp(TempRoot(), "imroute-sim-")
	if err != nil { // the memory may be read-only
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// Searched reports whether node/internal/test/fixedorder runs this process, for one seed and with its own temporary folder.
func Searched() bool { return os.Getenv("IMROUTE_ORDER") != "" }
