package webtest_test

import (
	"os"
	"slices"
	"testing"

	"imroute/node/internal/test/kit/release"
	"imroute/node/internal/test/kit/scenario"
)

// The last release's driver is a program that uses nearly all of the client and of imroute/holder.
func TestReleasedProgram(t *testing.T) {
	needsNode(t)
	t.Parallel()
	source := release.Source(t, release.Last)
	web := source + "/node/web/"
	for _, folder := range []string{"holder", "sdk"} {
		must(t, os.RemoveAll(web+folder), os.CopyFS(web+folder, os.DirFS(sdkFolder+folder)))
	}
	client, err := os.ReadFile(sdkFolder + "imroute.js")
	must(t, err, os.WriteFile(web+"imroute.js", client, 0o600))
	runReleasedDriver(t, source)
}

func TestReleasedSDK(t *testing.T) {
	needsNode(t)
	release.OnlyInReleaseCheck(t)
	runReleasedDriver(t, release.Source(t, release.Last))
}

func runReleasedDriver(t *testing.T, source string) {
	t.Helper()
	driver := slices.Clone(jsDriver)
	driver[len(driver)-1] = source + "/node/internal/test/e2e/webtest/testdata/driver.mjs"
	scenario.TestReleased(t, source, driver...)
}
