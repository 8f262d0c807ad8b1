package cli

// These tests fail when a program, script or dashboard that was written against the last release
// would break without an upgrade step. The folder testdata/baseline lists what that release offered.
// Additions pass without a change there.

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/testdata/kit/tier"
)

var writeBaselines = flag.Bool("write-baselines", false, "replace the files in testdata/baseline")

const baselines = "../testdata/baseline"

func TestCompatExportedNames(t *testing.T) {
	tier.CI(t, "builds testdata/tools/apidiff")
	if runtime.GOOS != "linux" {
		t.Skip("the baseline has the names of a build for Linux")
	}
	sourceFiles(t) // reading them tells "go test" when a cached result is stale
	file := filepath.Join(baselines, "go.txt")
	if _, err := os.Stat(file); err != nil && !*writeBaselines {
		t.Fatal(err)
	}
	breaks := inAPIDiff(t, "run", ".", fmt.Sprint("-write=", *writeBaselines), "../../..", kit.Absolute(file))
	wantUpgradeSteps(t, "go.txt", strings.FieldsFunc(breaks, func(r rune) bool { return r == '\n' }))
}

// TestCompatExportedNamesFires runs the tests of the tool, which is a module of its own.
func TestCompatExportedNamesFires(t *testing.T) {
	tier.Long(t, "compiles another test")
	inAPIDiff(t, "test", ".")
}

func inAPIDiff(t *testing.T, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Stderr = "../testdata/tools/apidiff", &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s%s", err, out, &stderr)
	}
	return string(out)
}

func TestCompatCommands(t *testing.T) { keepsBaseline(t, "commands.txt", commandFacts(compatRoot(t))) }

func TestCompatConfigKeys(t *testing.T) {
	var keys []string
	commandAt(t, compatRoot(t), "node start").LocalFlags().VisitAll(func(f *pflag.Flag) {
		if isConfigKey(t, f.Name) {
			keys = append(keys, f.Name)
		}
	})
	keepsBaseline(t, "config.txt", keys)
}

func TestCompatRoutes(t *testing.T) { keepsBaseline(t, "routes.txt", routeFacts(t, openAPI(t))) }

func TestCompatFields(t *testing.T) { keepsBaseline(t, "fields.txt", fieldFacts(t, sourceFiles(t))) }

func TestCompatMetrics(t *testing.T) { keepsBaseline(t, "metrics.txt", metricFacts(t, sourceFiles(t))) }

// keepsBaseline fails if a line of the baseline is not among the facts, and has no upgrade step.
func keepsBaseline(t *testing.T, name string, facts []string) {
	t.Helper()
	file := filepath.Join(baselines, name)
	if *writeBaselines {
		slices.Sort(facts)
		if err := os.WriteFile(file, []byte(strings.Join(slices.Compact(facts), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	wantUpgradeSteps(t, name, goneFrom(t, name, facts))
}

// wantUpgradeSteps fails unless changed.yaml lists exactly these breaks of a baseline.
func wantUpgradeSteps(t *testing.T, name string, breaks []string) {
	t.Helper()
	var changed map[string]map[string]string
	if err := yaml.Unmarshal([]byte(readText(t, filepath.Join(baselines, "changed.yaml"))), &changed); err != nil {
		t.Fatal(err)
	}
	if problems := unannounced(breaks, changed[name], readText(t, "../docs/changelog.md")); len(problems) > 0 {
		t.Errorf("%s (see %s/README.md):\n%s", name, baselines, strings.Join(problems, "\n"))
	}
}

// unannounced compares breaks with the intended ones. Each of those comes with words of its line in the changelog.
func unannounced(breaks []string, intended map[string]string, changelog string) (problems []string) {
	for _, b := range breaks {
		if words := intended[b]; words == "" {
			problems = append(problems, "gone or changed since the last release: "+b)
		} else if !strings.Contains(changelog, words) {
			problems = append(problems, fmt.Sprintf("the changelog does not say %q: %s", words, b))
		}
	}
	for _, b := range slices.Sorted(maps.Keys(intended)) {
		if !slices.Contains(breaks, b) {
			problems = append(problems, "in changed.yaml, but not changed: "+b)
		}
	}
	return problems
}

func TestBreaksNeedUpgradeSteps(t *testing.T) {
	intended := map[string]string{"imctl --old": "Use `--new`", "imctl --silent": "`--silent` is gone", "imctl --kept": "Use `--new`"}
	got := unannounced([]string{"imctl --old", "imctl --silent", "imctl --lost"}, intended, "- `--old` is gone. Use `--new`.")
	want := []string{
		"the changelog does not say \"`--silent` is gone\": imctl --silent",
		"gone or changed since the last release: imctl --lost",
		"in changed.yaml, but not changed: imctl --kept",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func goneFrom(t *testing.T, name string, facts []string) (gone []string) {
	t.Helper()
	baseline, err := os.ReadFile(filepath.Join(baselines, name))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(baseline)) {
		if line = strings.TrimSpace(line); !slices.Contains(facts, line) {
			gone = append(gone, line)
		}
	}
	return gone
}

func compatRoot(t *testing.T) *cobra.Command {
	root := newRoot(clitest.NewWorld(t, commands).App(io.Discard, io.Discard))
	root.InitDefaultCompletionCmd()
	return root
}

func commandAt(t *testing.T, root *cobra.Command, path string) *cobra.Command {
	t.Helper()
	c, rest, err := root.Find(strings.Fields(path))
	if err != nil || len(rest) > 0 {
		t.Fatalf("no command %q: %v", path, err)
	}
	return c
}

// commandFacts lists the commands with their aliases, and each flag with its short form and whether
// a value follows it.
func commandFacts(c *cobra.Command) []string {
	path := c.CommandPath()
	facts := []string{path}
	for _, alias := range c.Aliases {
		facts = append(facts, path+" alias "+alias)
	}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		value := " VALUE"
		if f.NoOptDefVal != "" {
			value = ""
		}
		facts = append(facts, path+" --"+f.Name+value)
		if f.Shorthand != "" {
			facts = append(facts, path+" --"+f.Name+" -"+f.Shorthand)
		}
	})
	for _, sub := range c.Commands() {
		facts = append(facts, commandFacts(sub)...)
	}
	return facts
}

// isConfigKey gives "node start" a file with that key. No node starts, because --addr is refused.
func isConfigKey(t *testing.T, key string) bool {
	t.Helper()
	w := clitest.NewWorld(t, commands)
	file := filepath.Join(w.Dir, "node.yaml")
	if err := os.WriteFile(file, []byte(key+": [[]]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, _, errs := w.Run("node", "start", "--config", file, "--addr", "127.0.0.1:1")
	return !strings.Contains(errs, "unknown key")
}

// TestCompatFires breaks the product in one way for each baseline.
func TestCompatFires(t *testing.T) {
	fires := func(name string, facts []string, want string) {
		t.Helper()
		if gone := goneFrom(t, name, facts); !slices.Contains(gone, want) {
			t.Errorf("%s: the loss of %q is not among %q", name, want, gone)
		}
	}

	root := compatRoot(t)
	root.RemoveCommand(commandAt(t, root, "doctor"))
	root.PersistentFlags().Lookup("timeout").NoOptDefVal = "1s"
	root.PersistentFlags().Lookup("output").Shorthand = ""
	fires("commands.txt", commandFacts(root), "imctl doctor")
	fires("commands.txt", commandFacts(root), "imctl --timeout VALUE")
	fires("commands.txt", commandFacts(root), "imctl --output -o")

	if isConfigKey(t, "no-such-key") {
		t.Error("an unknown key counts as a key of the config file")
	}

	api := strings.NewReplacer("/v1/overview:", "/v1/summary:", "name: cursor", "name: page", " expires:", " until:").Replace(openAPI(t))
	fires("routes.txt", routeFacts(t, api), "GET /v1/overview")
	fires("routes.txt", routeFacts(t, api), "GET /v1/routes query cursor")
	fires("routes.txt", routeFacts(t, api), "APIKey.expires string")

	edit := strings.NewReplacer(
		`json:"server`, `json:"node`, `"restored":`, `"file":`, `cbor:"46,`, `cbor:"146,`,
		`"imroute_sessions"`, `"imroute_clients"`, `"peer", queued`, `"node", queued`)
	files := sourceFiles(t)
	for name, source := range files {
		files[name] = edit.Replace(source)
	}
	fields, metrics := fieldFacts(t, files), metricFacts(t, files)
	fires("fields.txt", fields, "cli/ops versionOutput json server")
	fires("fields.txt", fields, "cli/ops json restored")
	fires("fields.txt", fields, "mesh/wire Frame cbor 46 Trace")
	fires("metrics.txt", metrics, "imroute_sessions gauge")
	fires("metrics.txt", metrics, "imroute_lane_queue_bytes label peer")
}
