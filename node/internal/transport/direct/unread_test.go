//go:build unix

package direct

import (
	"os"
	"syscall"
	"testing"
)

func TestUnreadLeavesTheBytes(t *testing.T) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	_ = syscall.SetNonblock(fds[0], true)
	here, there := os.NewFile(uintptr(fds[0]), "here"), os.NewFile(uintptr(fds[1]), "there")
	defer func() { _ = here.Close() }()
	socket, _ := here.SyscallConn()
	if Unread(socket) {
		t.Error("a new socket has bytes")
	}
	_, _ = there.WriteString("x")
	_ = there.Close()
	if !Unread(socket) {
		t.Error("a byte is not seen")
	}
	if n, _ := here.Read(make([]byte, 8)); n != 1 || Unread(socket) {
		t.Errorf("read %d bytes, and more are reported: %v", n, Unread(socket))
	}
}
