package openapitest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node/admin"
	"imroute/testdata/kit/tier"
)

const sources = "../../../../../testdata/openapi"

func TestTypeScript(t *testing.T) {
	dir := workspace(t, sources, "backend.ts", "package.json", "tsconfig.json")
	modules, err := filepath.Abs(filepath.Join(sources, "node_modules"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(modules); err != nil {
		t.Skip("openapi-typescript is not installed: see make tools")
	}
	if err := os.Symlink(modules, filepath.Join(dir, "node_modules")); err != nil {
		t.Fatal(err)
	}
	const generate = "openapi-typescript openapi.yaml -o imroute.d.ts"
	inManual(t, "npx "+generate)
	run(t, dir, "node_modules/.bin/"+generate)
	run(t, dir, "node_modules/.bin/tsc")
	useBackEnd(t, dir, "node", "backend.js")
}

func TestGo(t *testing.T) {
	dir := workspace(t, sources+"/go", "go.mod", "go.sum", "*.go")
	const generate = "go tool oapi-codegen -package api -generate types,client,skip-prune -o api/api.go openapi.yaml"
	inManual(t, generate)
	run(t, dir, generate)
	run(t, dir, "go build -o backend .")
	useBackEnd(t, dir, filepath.Join(dir, "backend"))
}

// workspace returns a new folder with openapi.yaml and copies of the files that match the patterns.
func workspace(t *testing.T, from string, patterns ...string) string {
	t.Helper()
	tier.Long(t, "runs a generator and a compiler")
	t.Parallel()
	files := map[string][]byte{"openapi.yaml": admin.OpenAPI}
	for _, pattern := range patterns {
		names, err := filepath.Glob(filepath.Join(from, pattern))
		if err != nil || len(names) == 0 {
			t.Fatalf("%s has no %s: %v", from, pattern, err)
		}
		for _, name := range names {
			if files[filepath.Base(name)], err = os.ReadFile(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	dir := t.TempDir()
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func inManual(t *testing.T, command string) {
	t.Helper()
	page, err := os.ReadFile("../../../../../docs/build/backends.md")
	if err != nil || !strings.Contains(string(page), command+"\n") {
		t.Fatalf("the manual lacks the command %q: %v", command, err)
	}
}

func run(t *testing.T, dir, command string) {
	t.Helper()
	words := strings.Fields(command)
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}
