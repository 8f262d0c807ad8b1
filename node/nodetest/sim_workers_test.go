package nodetest

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node/internal/testkit/child"
)

// seedsApart separates the seeds of workers that run for a time instead of a number of seeds.
const seedsApart = 1_000_000

// simulateInWorkers shares the seeds among copies of this process. A process has only one virtual
// clock, so it cannot run two simulations at once. The first failure stops all workers.
func simulateInWorkers(t *testing.T, workers int, first uint64, count int, timed bool) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	began := time.Now()
	var passed atomic.Int64
	var running sync.WaitGroup
	for i := range workers {
		from, seeds := first+uint64(count*i/workers), count*(i+1)/workers-count*i/workers
		if timed {
			from, seeds = first+uint64(i*seedsApart), seedsApart
		}
		if seeds == 0 {
			continue
		}
		running.Go(func() {
			if err := runWorker(ctx, t, from, seeds, &passed); err != nil && ctx.Err() == nil {
				t.Errorf("the worker for the seeds from %d: %v", from, err)
				cancel()
			}
		})
	}
	running.Wait()
	t.Logf("%d seeds passed in %v, in %d processes", passed.Load(), time.Since(began).Round(time.Second), workers)
}

// runWorker runs one process, shows its output, and counts the seeds that it passed.
func runWorker(ctx context.Context, t *testing.T, from uint64, seeds int, passed *atomic.Int64) error {
	runtime.LockOSThread() // the worker ends with the thread that started it
	defer runtime.UnlockOSThread()
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, self, "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=0")
	cmd.Env = append(os.Environ(), "IMROUTE_SIM_WORKERS=1", fmt.Sprint("IMROUTE_SIM_SEED=", from), fmt.Sprint("IMROUTE_SIM_SEEDS=", seeds))
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = child.Attr()
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewReader(out); ; {
		line, err := lines.ReadString('\n')
		if strings.Contains(line, "--- PASS: "+t.Name()+"/seed=") {
			passed.Add(1)
		}
		fmt.Fprint(t.Output(), line)
		if err != nil {
			return cmd.Wait()
		}
	}
}

// useThreads chooses the number of threads for a seed. Goroutines in virtual time mostly wake each
// other, which costs a third more across threads. But only goroutines that really run at the same
// time interleave between any two instructions, so every fourth seed has two threads.
func useThreads(seed uint64) (restore func()) {
	threads := 1
	if seed%4 == 0 {
		threads = 2
	}
	before := runtime.GOMAXPROCS(threads)
	return func() { runtime.GOMAXPROCS(before) }
}
