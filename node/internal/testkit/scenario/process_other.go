//go:build !linux

package scenario

import "os/exec"

func endWithParent(*exec.Cmd) {}
