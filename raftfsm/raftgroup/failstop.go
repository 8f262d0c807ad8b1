package raftgroup

import (
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// failStop makes the first failure the last thing that this member does.
//
// hashicorp/raft answers a failed write by stepping down and standing for election again. It
// answers a failed read of its log or term by a panic. Both are wrong: after a write error nobody
// knows what is on the disk, and a panic does not help the operator. So the stores below Raft
// report failures here, and halt then ends the goroutine that called them. That goroutine stores,
// votes for and acknowledges nothing more. Its deferred calls still answer the callers that wait.
// Usually fatal has ended the process before.
//
// Its methods are safe for concurrent use.
type failStop struct {
	log   *slog.Logger
	fatal func(error)

	once    sync.Once
	failed  chan struct{} // closed with the first failure, after err was set
	err     error
	running atomic.Bool // false: Open or Recover returns the failure itself
	closing atomic.Bool // the store is closing, so errors are expected
}

func newFailStop(log *slog.Logger, fatal func(error)) *failStop {
	return &failStop{log: log, fatal: fatal, failed: make(chan struct{})}
}

// fail reports a failure. Only the first one counts.
func (f *failStop) fail(err error) {
	if f.closing.Load() {
		return
	}
	f.once.Do(func() {
		f.err = err
		close(f.failed)
		if !f.running.Load() {
			return
		}
		f.log.Error("this member stops", "err", err)
		f.fatal(err)
	})
}

// hasFailed returns the first failure, or nil.
func (f *failStop) hasFailed() error {
	select {
	case <-f.failed:
		return f.err
	default:
		return nil
	}
}

// halt reports err and ends the calling goroutine, which must be one of Raft's.
func (f *failStop) halt(err error) {
	f.fail(err)
	runtime.Goexit()
}

// guard calls fn and turns a panic of bbolt, or a fault on an unreadable page, into an error. Both
// mean a damaged or unreadable file.
func guard(fn func() error) (err error) {
	old := debug.SetPanicOnFault(true)
	defer debug.SetPanicOnFault(old)
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		}
	}()
	return fn()
}
