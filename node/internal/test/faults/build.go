package faults

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

const buildTimeout = 5 * time.Minute

// builtDir is the folder for the built binaries. Main removes the folder.
var builtDir = sync.OnceValues(func() (string, error) { return os.MkdirTemp("", "imroute-faults-") })

var built = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("IMCTL"); path != "" {
		return path, nil
	}
	return build("imctl")
})

// Binary builds imctl and returns its path. Each test binary builds imctl once, with the race
// detector if the test has it. The variable IMCTL names a ready-made binary instead.
func Binary(t testing.TB) string {
	t.Helper()
	return binary(t, built)
}

func binary(t testing.TB, build func() (string, error)) string {
	t.Helper()
	if !supported {
		t.Skip("the test harness starts processes only on Linux")
	}
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// build builds imctl as a file called name, with extra flags for "go build".
func build(name string, flags ...string) (path string, err error) {
	dir, err := builtDir()
	if err != nil {
		return "", err
	}
	path = filepath.Join(dir, name)
	args := append([]string{"build", "-o", path}, flags...)
	if raceEnabled {
		args = append(args, "-race")
	}
	ctx, cancel := context.WithTimeout(context.Background(), buildTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "go", append(args, "imroute/cli/imctl")...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building imctl: %w\n%s", err, out)
	}
	return path, nil
}

// Main runs the tests for a TestMain, then removes the binaries that Binary built. Main returns
// the exit code.
func Main(m *testing.M) int {
	code := m.Run()
	if dir, err := builtDir(); err == nil {
		_ = os.RemoveAll(dir) // a leftover in the temporary folder must not fail the run
	}
	return code
}
