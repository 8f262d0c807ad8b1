//go:build !linux

package child

import "syscall"

// Attr is nil, because only Linux ends a process with its parent.
func Attr() *syscall.SysProcAttr { return nil }
