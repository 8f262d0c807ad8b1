//go:build unix

package datadir

import (
	"syscall"
	"testing"
)

// A program that is starting a child process has such a second descriptor for a moment.
func TestCloseUnlocksAnInheritedFile(t *testing.T) {
	path := t.TempDir()
	d := mustOpen(t, path)
	inherited, err := syscall.Dup(int(d.lock.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(inherited)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	mustOpen(t, path)
}
