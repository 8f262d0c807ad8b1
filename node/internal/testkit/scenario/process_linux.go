package scenario

import (
	"os/exec"
	"syscall"
)

// endWithParent keeps a process from outliving a runner that is killed.
func endWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
