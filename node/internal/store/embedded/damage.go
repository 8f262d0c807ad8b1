package embedded

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"syscall"

	"github.com/cockroachdb/pebble/v2"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

// This file decides which failures show damage, and reports them.

// hasOtherCause reports whether sound files would fail in the same way, for example on a full disk.
func hasOtherCause(err error) bool {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return !errno.Is(os.ErrNotExist) && errno != syscall.EIO && errno != syscall.EBADMSG
	}
	return errors.Is(err, wire.ErrNewer) || errors.Is(err, errClosing) || errors.Is(err, raftgroup.ErrClosed) ||
		errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// isDamage reports whether a new copy would remove a failure.
func isDamage(err error) bool {
	damaged := errors.Is(err, store.ErrDamaged) || errors.Is(err, raftgroup.ErrDamaged)
	return (damaged || errors.Is(err, os.ErrNotExist) || pebble.IsCorruptionError(err)) && !hasOtherCause(err)
}

// asDamage is for failures to read Pebble's files, many of which have no type.
func asDamage(err error) error {
	if err == nil || hasOtherCause(err) || errors.Is(err, store.ErrDamaged) {
		return err
	}
	return fmt.Errorf("%w: %w", store.ErrDamaged, err)
}

// errClosed makes a reader ask the writer instead.
var errClosed = fmt.Errorf("%w: %w", store.ErrBehind, errClosing)

// enter begins a read of the state. Unless it fails, leave must be deferred. A damaged copy is closed
// while its node runs, so readers may come after that.
func (m *machine) enter() error {
	m.mu.RLock()
	if m.closed.Load() {
		m.mu.RUnlock()
		return errClosed
	}
	return nil
}

// leave ends a read, and judges its failure.
func (m *machine) leave(err *error) {
	defer m.mu.RUnlock()
	m.judgeFailure(recover(), err)
}

// judge stops the member if a failure shows damage on its disk. It is to be deferred.
func (m *machine) judge(err *error) { m.judgeFailure(recover(), err) }

func (m *machine) judgeFailure(panicked any, err *error) {
	if _, bug := panicked.(runtime.Error); bug {
		panic(panicked)
	}
	if panicked != nil { // Pebble panics over some damage
		*err = fmt.Errorf("%w: %v", store.ErrDamaged, panicked)
	}
	if *err != nil && isDamage(*err) {
		m.Fatal(fmt.Errorf("%w; %s", *err, raftgroup.Advice))
		*err = m.found(*err)
	}
}

// found reports a failure if it shows damage, and adds the node's name. The member continues.
func (m *machine) found(err error) error {
	if m.report == nil || m.closed.Load() || !isDamage(err) {
		return err
	}
	m.verifiedUntil.Store(0)
	return m.report(err)
}
