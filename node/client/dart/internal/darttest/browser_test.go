//go:build linux

package darttest

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"imroute/node/internal/test/kit/scenario"
)

func TestScenariosInChromium(t *testing.T) {
	needs(t, cmp.Or(os.Getenv("IMROUTE_BROWSER"), "chromium"))
	t.Parallel()
	bridge := filepath.Join(t.TempDir(), "browserdriver")
	run(t, ".", "go", "build", "-o", bridge, "imroute/node/internal/test/kit/scenario/browserdriver")
	folder, script := filepath.Split(compile(t, "js", "test/driver_web.dart"))
	scenario.Test(t, bridge, folder, script)
}
