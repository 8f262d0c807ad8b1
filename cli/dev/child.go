package dev

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
)

// child is the process of a node.
type child struct {
	cmd    *exec.Cmd
	in     io.Closer     // closing it tells the child that its parent is gone
	out    io.Reader     // the log
	exited chan struct{} // closed when the process has ended and its output was read
	err    error         // how the process ended; valid once exited is closed
	ready  writeNotice   // a node's first output is the line that says whether it is ready

	killedByButton bool // belongs to the goroutine of run

	mu        sync.Mutex
	unpaused  context.Context // ends when the process is paused
	notePause context.CancelFunc
}

// States of a child.
const (
	stateStarting = "starting"
	stateRunning  = "running"
	statePaused   = "paused"
	stateStopped  = "stopped"
)

// state may be called by any goroutine.
func (c *child) state() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case <-c.exited:
		return stateStopped
	default:
	}
	switch {
	case c.unpaused.Err() != nil:
		return statePaused
	case c.ready.Load():
		return stateRunning
	}
	return stateStarting
}

func (c *child) pause() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.notePause()
	return setPaused(c.cmd.Process, true)
}

func (c *child) resume() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unpaused.Err() == nil {
		return nil
	}
	c.unpaused, c.notePause = context.WithCancel(context.Background())
	return setPaused(c.cmd.Process, false)
}

// onPause calls f when the process is paused, unless stop was called before.
func (c *child) onPause(f func()) (stop func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return context.AfterFunc(c.unpaused, f)
}

// writeNotice is a writer that only records that it was written to.
type writeNotice struct{ atomic.Bool }

func (w *writeNotice) Write(b []byte) (int, error) {
	w.Store(true)
	return len(b), nil
}

func startChild(exe string, args []string) (*child, error) {
	c := &child{exited: make(chan struct{}), cmd: exec.Command(exe, args...)}
	c.unpaused, c.notePause = context.WithCancel(context.Background())
	c.cmd.SysProcAttr, c.cmd.Stdout = childAttr(), &c.ready
	var err error
	if c.in, err = c.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if c.out, err = c.cmd.StderrPipe(); err != nil {
		return nil, err
	}
	return c, c.cmd.Start()
}

// terminate asks the child to stop in order.
func (c *child) terminate() {
	_ = c.in.Close()                          // this alone is enough; it fails only if the child has ended
	_ = c.cmd.Process.Signal(syscall.SIGTERM) // the same; Windows has no such signal
	_ = c.resume()                            // a paused process notices neither
}

func (c *child) kill() { _ = c.cmd.Process.Kill() } // fails only if the child has ended

// exitedWith tells whether the child has ended with this exit code.
func (c *child) exitedWith(code int) bool {
	select {
	case <-c.exited:
		e, ok := errors.AsType[*exec.ExitError](c.err)
		return ok && e.ExitCode() == code
	default:
		return false
	}
}

// reason says how the child ended. Valid once exited is closed.
func (c *child) reason() string {
	if c.err == nil {
		return "it stopped in order"
	}
	return c.err.Error()
}
