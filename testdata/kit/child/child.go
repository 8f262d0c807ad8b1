// Package child is the launcher of tests and measurements. It builds imctl, starts, watches and stops processes,
// and forms clusters of any release. It needs no testing.T. node/internal/test/faults adds faults and journals.
package child

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"imroute/testdata/kit/wait"
)

// Process is one run of a program. Err and Ended are valid once Exited is closed.
type Process struct {
	Cmd    *exec.Cmd
	Exited chan struct{}
	Err    error
	Ended  time.Time

	log     string
	logFrom int64
}

// Start runs cmd, and appends its output to the file log.
func Start(cmd *exec.Cmd, log string) (*Process, error) {
	file, err := os.OpenFile(log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close() // the process has its own copy
	p := &Process{Cmd: cmd, Exited: make(chan struct{}), log: log}
	if p.logFrom, err = file.Seek(0, io.SeekEnd); err != nil {
		return nil, err
	}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = file, file, Attr()
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the kernel kills the process when the thread that started it ends
		defer runtime.UnlockOSThread()
		defer close(p.Exited)
		started <- cmd.Start()
		p.Err = cmd.Wait()
		p.Ended = time.Now()
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// Running reports whether the process exists.
func (p *Process) Running() bool {
	select {
	case <-p.Exited:
		return false
	default:
		return true
	}
}

// Output returns what this run has printed so far.
func (p *Process) Output() string {
	all, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	return string(all[min(int64(len(all)), p.logFrom):])
}

// Report returns the command and the end of its output.
func (p *Process) Report() string {
	out := p.Output()
	return fmt.Sprintf("--- %s\n%s", p.Cmd, out[max(0, len(out)-3000):])
}

// Await repeats try until it succeeds, the process has exited, ctx ends, or wait.Patience is over.
func (p *Process) Await(ctx context.Context, try func() error) (err error) {
	_ = wait.Within(wait.Patience, func() error { // err has the result
		running := p.Running()
		if err = try(); err != nil && !running {
			err = fmt.Errorf("the process has ended (%s): %w", p.Cmd.ProcessState, err)
		}
		if !running || ctx.Err() != nil {
			return nil
		}
		return err
	})
	return err
}

// AwaitOutput waits until this run has printed a text.
func (p *Process) AwaitOutput(ctx context.Context, text string) error {
	if err := p.Await(ctx, wait.True(func() bool { return strings.Contains(p.Output(), text) })); err != nil {
		return fmt.Errorf("waiting for %q from %s: %w", text, p.Cmd, err)
	}
	return nil
}

// Terminate asks the process to shut down, and does not wait.
func (p *Process) Terminate() error { return p.Cmd.Process.Signal(syscall.SIGTERM) }

// Kill ends the process, and waits for that.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill() // it may have exited
	<-p.Exited
}
