//go:build linux

package darttest

import (
	"testing"

	"imroute/node/internal/test/kit/release"
	"imroute/node/internal/test/kit/scenario"
)

// The last release's driver is a program that uses nearly all of the SDK.
func TestReleasedProgram(t *testing.T) {
	needs(t)
	t.Parallel()
	source := release.Source(t, release.Last)
	scenario.TestReleased(t, source, "dart", compile(t, "kernel", source+"/node/client/dart/test/driver_vm.dart"))
}

func TestReleasedSDK(t *testing.T) {
	needs(t)
	release.OnlyInReleaseCheck(t)
	source := release.Source(t, release.Last)
	home := source + "/node/client/dart"
	run(t, home, "dart", "pub", "get", "--offline")
	run(t, home, "dart", "compile", "kernel", "test/driver_vm.dart")
	scenario.TestReleased(t, source, "dart", home+"/test/driver_vm.dill")
}
