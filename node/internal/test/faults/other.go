//go:build !linux

package faults

import (
	"errors"
	"os"
	"testing"
)

const supported = false

var errUnsupported = errors.New("package faults starts processes on Linux only")

func pauseProcess(*os.Process) error  { return errUnsupported }
func resumeProcess(*os.Process) error { return errUnsupported }

type disk struct{ path string }

func needsDisks() string                     { return errUnsupported.Error() }
func needsTracer() string                    { return errUnsupported.Error() }
func mountDisk(string, int64) (*disk, error) { return nil, errUnsupported }
func (*disk) fill(t testing.TB, _ uint64)    { t.Fatal(errUnsupported) }
func (*disk) free(t testing.TB)              { t.Fatal(errUnsupported) }
func (*disk) close() error                   { return nil }

type tracer struct{}

func (*Node) inject(t testing.TB, _ string) *tracer {
	t.Fatal(errUnsupported)
	return nil
}
func (*tracer) kill() {}

// Spaces needs network namespaces, which only Linux has.
type Spaces struct{}

func needsSpaces() string                           { return errUnsupported.Error() }
func newSpaces([]*Node) (*Spaces, error)            { return nil, errUnsupported }
func (*Spaces) within(_ *Node, a []string) []string { return a }
func (*Spaces) close() error                        { return nil }
func (*Spaces) Isolate(*Node) error                 { return errUnsupported }
func (*Spaces) Mute(*Node) error                    { return errUnsupported }
func (*Spaces) Deafen(*Node) error                  { return errUnsupported }
func (*Spaces) Blackhole(_, _ *Node) error          { return errUnsupported }
func (*Spaces) Lose(*Node) error                    { return errUnsupported }
func (*Spaces) Link(*Node, string) error            { return errUnsupported }
func (*Spaces) Heal() error                         { return errUnsupported }
