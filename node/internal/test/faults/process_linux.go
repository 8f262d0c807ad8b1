package faults

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"imroute/testdata/kit/wait"
)

// supported: the harness can suspend processes and end them with the test.
const supported = true

// pauseProcess returns when all threads of a child have stopped. The signal wakes only one of them, and on a
// busy machine the others work on until that one gets the processor.
func pauseProcess(p *os.Process) error {
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return wait.Within(wait.Patience, func() error {
		var info unix.Siginfo
		err := unix.Waitid(unix.P_PID, p.Pid, &info, unix.WSTOPPED|unix.WNOHANG|unix.WNOWAIT, nil)
		if err == nil && info.Signo == 0 {
			err = errors.New("the process still runs")
		}
		return err
	})
}

func resumeProcess(p *os.Process) error { return p.Signal(syscall.SIGCONT) }
