package node

import (
	"log/slog"
	"strings"
	"syscall"
	"testing"
)

// A part that repeats a fatal error must not flood the log.
func TestFatalIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	n := &Node{log: slog.New(slog.NewTextHandler(&log, nil)), stop: func(error) {}}
	for range 3 {
		n.fatal(syscall.ENOSPC)
	}
	if strings.Count(log.String(), "\n") != 1 {
		t.Errorf("want one line:\n%s", &log)
	}
}
