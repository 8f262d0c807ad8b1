package nodetest

import (
	"os"
	"syscall"
)

// supported: the harness can suspend processes and end them with the test.
const supported = true

func pauseProcess(p *os.Process) error  { return p.Signal(syscall.SIGSTOP) }
func resumeProcess(p *os.Process) error { return p.Signal(syscall.SIGCONT) }
