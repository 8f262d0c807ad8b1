package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"imroute/testdata/kit/tier"
)

const sample = `package sample

import "testing"

func TestPasses(t *testing.T) {}
func TestFails(t *testing.T)  { t.Error("a wrong sum") }
func TestTool(t *testing.T)   { t.Skip("no PostgreSQL here") }
func TestSilent(t *testing.T) { t.SkipNow() }
func TestInner(t *testing.T)  { t.Run("part", func(t *testing.T) { t.Skip("needs git") }) }

func TestLong(t *testing.T) {
	t.Skip("needs -tags long: starts a browser")
}

func TestFaults(t *testing.T) {
	t.Log("before")
	t.Cleanup(func() { t.Log("after") })
	t.Skip("needs -manual: part of make faults")
}
`

func TestVerdicts(t *testing.T) {
	tier.CI(t, "compiles another test")
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"go.mod": "module sample\n", "sample_test.go": sample} {
		if err := writeFile(name, text); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name   string
		args   []string
		passes bool
		prints string
	}{
		{"a missing tool", []string{"-run Passes|Tool"}, true, "1 passed, 0 failed, 1 skipped\n"},
		{"a missing tool, strict", []string{"-strict", "-run Passes|Tool"}, false, "no PostgreSQL here"},
		{"no reason, strict", []string{"-strict", "-run Passes|Silent"}, false, "TestSilent was skipped"},
		{"a skipped subtest, strict", []string{"-strict", "-run Inner"}, false, "TestInner/part was skipped"},
		{"an intended skip, strict", []string{"-strict", "-run Passes|Faults"}, true, "skipped, needs -manual: part of make faults: TestFaults"},
		{"a later tier, strict", []string{"-strict", "-run Passes|Long"}, true, "1 passed, 0 failed, 1 skipped"},
		{"a tag that is not found", []string{"-tags long -run Passes|Long"}, false, "TestLong was skipped although its tier ran"},
		{"a second skip, strict", []string{"-strict", "-run Passes|Tool", "-run Passes|Tool"}, false, "2 failed"},
		{"an unknown suite", []string{"-strict", "nonsense"}, false, "there is no suite"},
		{"a run without tests", []string{"-run Passes", "-run Renamed"}, false, "no test has passed"},
		{"a failure", []string{"-run Fails", "-run Passes"}, false, "a wrong sum"},
	} {
		var out strings.Builder
		if passes := testAll(c.args, &out, "details"); passes != c.passes || !strings.Contains(out.String(), c.prints) {
			t.Errorf("%s: passes is %t; want %t, and %q in:\n%s", c.name, passes, c.passes, c.prints, &out)
		}
	}

	var out strings.Builder
	testAll([]string{"-run Passes|Tool"}, &out, "details")
	details, err := os.ReadFile("details")
	if err != nil || !strings.Contains(string(details), "TestTool") || strings.Contains(out.String(), "TestTool") {
		t.Errorf("the name of a skipped test belongs in the file alone: %v\nfile:\n%s\noutput:\n%s", err, details, &out)
	}
}

// The linters run on a machine without any of them.
func TestMissingLinters(t *testing.T) {
	makeProgram, err := exec.LookPath("make")
	if err != nil {
		t.Skip("make is not installed")
	}
	empty := t.TempDir()
	if err := writeFile(filepath.Join(empty, "package-lock.json"), ""); err != nil {
		t.Fatal(err)
	}
	absent := filepath.Join(empty, "node_modules")
	for _, target := range []string{"lint-shell", "lint-js", "lint-python"} {
		for _, strict := range []string{"", "1"} {
			cmd := exec.Command(makeProgram, target, "STRICT="+strict, "PYTHON_TOOLS="+absent, "JS_TOOLS="+absent, "REACT=")
			cmd.Dir, cmd.Env = "../../..", []string{"PATH=" + empty}
			out, err := cmd.CombinedOutput()
			if fails := err != nil; fails != (strict != "") || fails == strings.Contains(string(out), "skipped: ") {
				t.Errorf("%s with STRICT=%s: %v\n%s", target, strict, err, out)
			}
		}
	}
}

func TestToolsRefuseOldPrograms(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the installer is for Linux")
	}
	for _, c := range []struct {
		program, prints string
		passes          bool
	}{
		{"node", "v8.17.0", false},
		{"node", "v24.1.0", false},
		{"node", "v26.0.0", true},
		{"python3", "Python 3.9.2", false},
		{"python3", "Python 3.14.8", false},
		{"javac", "javac 21.0.2", false},
		{"javac", "", false}, // JDK 8 prints its version only as part of an error
		{"javac", "javac 25", true},
		{"dart", "Dart SDK version: 3.6.2 (stable)", false},
		{"dart", "Dart SDK version: 3.12.1 (stable)", true},
	} {
		// With these, the script finds nothing to install.
		dir := t.TempDir()
		for _, name := range []string{c.program, "mvn", "micromamba"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho '"+c.prints+"'\n"), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.Command("../install.sh", strings.NewReplacer("javac", "jvm", "python3", "python").Replace(c.program))
		cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		if passes := err == nil; passes != c.passes || passes == strings.Contains(string(out), "or later") {
			t.Errorf("%s: %v\n%s", c.prints, err, out)
		}
	}
}
