package cli

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// layers orders the folders of the product. A folder may import only those in earlier rows, and those before it
// in its own row. Below node/internal, the first folder counts, so that all of routing is one entry.
var layers = [][]string{
	{"mesh/wire", "mesh", "raftfsm"},
	{"node/datadir", "node/textfile", "node/dial", "node/tracing", internal + "base"},
	{"node/auth", "node/passwd", "node/admin", "node/webhook", "node/web"},
	{internal + "telemetry", internal + "transport", "node/client"},
	{internal + "access", internal + "routing", internal + "hooks", internal + "store"},
	{internal + "cluster", internal + "mqtt", internal + "wiring", "node/hold", internal + "program", "node/guest", "node/durable"},
	{internal + "gateway", internal + "api"},
	{"node", "node/member", "node/local", "cli", "docs/examples"},
}

const internal = "node/internal/"

// never lists the imports that the order of the layers would allow, and that are wrong all the same.
var never = []struct{ from, to, except string }{
	{from: "raftfsm", to: "mesh"},
	{to: internal + "store/embedded", except: internal + "store/drivers"},
	{to: internal + "store/postgres", except: internal + "store/drivers"},
}

// within reports whether a package is a folder or lies below it.
func within(pkg, folder string) bool { return pkg == folder || strings.HasPrefix(pkg, folder+"/") }

// folderOf returns the longest entry of layers that contains a package, and its position, which is -1 if there is none.
func folderOf(pkg string) (folder string, position int) {
	position = -1
	for i, f := range slices.Concat(layers...) {
		if (pkg == f || f != "node" && within(pkg, f)) && len(f) > len(folder) {
			folder, position = f, i
		}
	}
	return folder, position
}

// forTests reports whether only tests may import a package.
func forTests(pkg string) bool {
	return within(pkg, internal+"test") || within(pkg, "testdata") || strings.HasSuffix(pkg, "test")
}

// faultOfImport returns why a package of the product may not import another one, or "".
func faultOfImport(from, to string) string {
	fromFolder, fromPosition := folderOf(from)
	toFolder, toPosition := folderOf(to)
	switch {
	case forTests(to):
		return "it is for tests"
	case toPosition > fromPosition:
		return toFolder + " comes after " + fromFolder + " in the layers"
	}
	for _, n := range never {
		if (n.from == "" || n.from == fromFolder) && within(to, n.to) && to != "mesh/wire" && from != n.except {
			return "the table never forbids it"
		}
	}
	return ""
}

func TestImportsFollowTheLayers(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "imroute/...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	seen := map[string]bool{}
	for line := range strings.Lines(string(out)) {
		names := strings.Fields(line)
		from := strings.TrimPrefix(names[0], "imroute/")
		if forTests(from) {
			continue
		}
		folder, position := folderOf(from)
		if position < 0 {
			t.Errorf("%s is in no layer: move it below a folder of node/internal", from)
		}
		seen[folder] = true
		for _, name := range names[1:] {
			if to, ours := strings.CutPrefix(name, "imroute/"); ours {
				if fault := faultOfImport(from, to); fault != "" {
					t.Errorf("%s may not import %s: %s", from, to, fault)
				}
			}
		}
	}
	for _, folder := range slices.Concat(layers...) {
		if !seen[folder] {
			t.Errorf("the layers have %s, where there is no package", folder)
		}
	}
}

func TestWrongImportsAreFound(t *testing.T) {
	for _, wrong := range [][2]string{
		{"raftfsm", "mesh/lane"},
		{"mesh", "raftfsm"},
		{"node/client", internal + "routing/quorum"},
		{internal + "routing", internal + "store"},
		{internal + "store/coordinator", internal + "mqtt/packet"},
		{internal + "mqtt", internal + "gateway"},
		{internal + "api", internal + "store/postgres"},
		{"node", internal + "test/kit/testcluster"},
	} {
		if faultOfImport(wrong[0], wrong[1]) == "" {
			t.Errorf("%s may import %s", wrong[0], wrong[1])
		}
	}
}
