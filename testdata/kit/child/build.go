package child

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"
)

// BuildTimeout limits a build on a busy machine.
const BuildTimeout = 5 * time.Minute

// BuildDir returns the folder for what this process builds. Main removes it.
var BuildDir = sync.OnceValues(func() (string, error) { return os.MkdirTemp("", "imroute-build-") })

// Binary returns the path of the imctl that the variable IMCTL names. Without the variable, it builds imctl, once
// for each process.
var Binary = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("IMCTL"); path != "" {
		return path, nil
	}
	return Build("imctl")
})

// Build builds imctl as the file name in BuildDir, with more flags for "go build". The binary has the race
// detector if this process has it.
func Build(name string, flags ...string) (path string, err error) {
	dir, err := BuildDir()
	if err != nil {
		return "", err
	}
	path = filepath.Join(dir, name)
	args := append([]string{"build", "-o", path}, flags...)
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		args = append(args, "-race")
	}
	ctx, cancel := context.WithTimeout(context.Background(), BuildTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "go", append(args, "imroute/cli/imctl")...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building imctl: %w\n%s", err, out)
	}
	return path, nil
}

// Main runs the tests for a TestMain, removes BuildDir, and returns the exit code.
func Main(m *testing.M) int {
	code := m.Run()
	if dir, err := BuildDir(); err == nil {
		_ = os.RemoveAll(dir) // a leftover in the temporary folder must not fail the run
	}
	return code
}
