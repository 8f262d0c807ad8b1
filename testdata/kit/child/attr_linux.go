package child

import "syscall"

// Attr makes a process end with its parent. Its own process group keeps Ctrl-C from reaching it first.
func Attr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
