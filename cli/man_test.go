package cli

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node"
	"imroute/testdata/kit/tier"
)

// runWhole runs imctl with the commands and flags that only Main adds, and returns its output.
func runWhole(t *testing.T, args ...string) string {
	t.Helper()
	var out clitest.Buffer
	a := clitest.NewWorld(t, commands).App(&out, io.Discard)
	if code := kit.Execute(newRoot(a), args, a); code != kit.ExitOK {
		t.Fatalf("imctl %s: exit code %d", args, code)
	}
	return out.String()
}

func TestVersionFlag(t *testing.T) {
	for _, output := range []string{"table", "json"} {
		got := runWhole(t, "--version", "-o", output)
		if want := runWhole(t, "version", "-o", output); got != want || !strings.Contains(got, node.Version) {
			t.Errorf("--version prints %q, want %q", got, want)
		}
	}
}

func TestManPages(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "man1")
	runWhole(t, "man", dir)
	pages, _ := filepath.Glob(filepath.Join(dir, "*.1"))
	start, err := os.ReadFile(filepath.Join(dir, "imctl-node-start.1"))
	if err != nil || !strings.Contains(string(start), `\-\-bootstrap`) || strings.Contains(string(start), `parent\-pipe`) {
		t.Fatalf("%v\n%s", err, start)
	}
	for topic, want := range map[string]string{"exit-codes": "no quorum", "environment": "IMCTL_ADDR"} {
		if page := readText(t, filepath.Join(dir, "imctl-"+topic+".1")); !strings.Contains(page, want) {
			t.Errorf("the man page on %s lacks %q:\n%s", topic, want, page)
		}
	}
	tier.Long(t, "has groff read the pages")
	if _, err := exec.LookPath("groff"); err != nil {
		t.Skip("groff is not installed")
	}
	var warnings strings.Builder
	groff := exec.Command("groff", append([]string{"-mandoc", "-ww", "-Wbreak", "-Tutf8", "-P-cbou"}, pages...)...)
	groff.Stderr = &warnings
	text, err := groff.Output()
	if err != nil || warnings.Len() > 0 {
		t.Errorf("groff: %v\n%s", err, &warnings)
	}
	if !strings.Contains(string(text), "  imctl node start --name n1 --data d1 --bootstrap\n") {
		t.Error("an example has lost its line")
	}
}
