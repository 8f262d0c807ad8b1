// Command testall runs several "go test", one after the other. At the end it prints what failed, and
// writes the skipped and the slowest tests to a file. "make test" uses it. Its arguments are tiers
// (quick, ci or long) and names of suites.go, or the argument list of each run. Such a list may begin
// with variables for the environment:
//
//	go run ./testdata/tools/testall [-strict] store mqtt
//	go run ./testdata/tools/testall [-strict] "-race ./mesh/..." "CGO_ENABLED=0 ./cli"
//
// With -strict, no result comes from the cache, a skipped test fails unless skips.go lists its reason,
// and the file is printed too. So a missing tool cannot make CI pass.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// event is a line of "go test -json".
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// report collects the results of all runs.
type report struct {
	strict bool
	out    io.Writer
	tags   string // of the current run

	output  map[event]string // of tests that have not ended, by package and test
	ended   map[string]int   // number of tests by their action: pass, fail or skip
	failed  []string         // package and test
	skipped skips
	slow    []event // tests that took seconds
}

// shown is how many of the slowest tests are listed, and how many reports of a failed test.
const shown = 15

func main() {
	if !testAll(os.Args[1:], os.Stdout, filepath.Join(".results", "tests.txt")) {
		os.Exit(1)
	}
}

// testAll does the runs, and reports whether they have passed.
func testAll(runs []string, out io.Writer, detailsFile string) bool {
	r := report{out: out, output: map[event]string{}, ended: map[string]int{}, skipped: skips{}}
	if len(runs) > 0 && runs[0] == "-strict" {
		r.strict, runs = true, runs[1:]
	}
	runs, err := expand(runs)
	if err != nil {
		fmt.Fprintln(out, err)
		return false
	}
	for _, args := range runs {
		r.run(strings.Fields(args))
	}

	details := r.details()
	if r.strict {
		fmt.Fprint(out, details) // CI keeps no files
	}
	if err := writeFile(detailsFile, details); err != nil {
		fmt.Fprintln(out, "cannot list the skipped and the slowest tests:", err)
	} else {
		fmt.Fprintln(out, detailsFile, "lists the skipped and the slowest tests")
	}
	if len(r.failed) > 0 {
		fmt.Fprintf(out, "failed:\n  %s\n", strings.Join(r.failed, "\n  "))
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", r.ended["pass"], len(r.failed), r.ended["skip"])
	return len(r.failed) == 0
}

// expand turns the names of a tier or of suites into runs.
func expand(args []string) ([]string, error) {
	if slices.ContainsFunc(args, func(arg string) bool { return strings.Contains(arg, " ") }) {
		return args, nil
	}
	packages, err := scan(".")
	if err != nil {
		return nil, err
	}
	return plan(packages, args)
}

func writeFile(name, text string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, []byte(text), 0o644)
}

// details lists the slowest tests, and the skipped ones by their reason.
func (r *report) details() string {
	var b strings.Builder
	slices.SortFunc(r.slow, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	for _, e := range r.slow[:min(shown, len(r.slow))] {
		fmt.Fprintf(&b, "%4.0f s  %s %s\n", e.Elapsed, e.Package, e.Test)
	}
	for _, why := range slices.Sorted(maps.Keys(r.skipped)) {
		fmt.Fprintf(&b, "skipped, %s: %s\n", why, strings.Join(r.skipped[why], ", "))
	}
	return b.String()
}

var tierTag = regexp.MustCompile(`-tags (ci|long)`)

// run runs "go test" once.
func (r *report) run(args []string) {
	name := fmt.Sprintf("go test %.80s", strings.Join(args, " "))
	fmt.Fprintln(r.out, name)
	defer func(began time.Time) { fmt.Fprintf(r.out, "the run took %.0f s\n", time.Since(began).Seconds()) }(time.Now())
	cmd := exec.Command("go", "test", "-json", "-vet=off") // make lint vets
	if r.strict {
		cmd.Args = append(cmd.Args, "-count=1") // the cache does not know the tools, or what a test builds
	}
	for !strings.HasPrefix(args[0], "-") && strings.Contains(args[0], "=") {
		cmd.Env, args = append(cmd.Environ(), args[0]), args[1:]
	}
	cmd.Args, cmd.Stderr = append(cmd.Args, args...), os.Stderr
	r.tags = tierTag.FindString(strings.Join(args, " "))
	passedBefore := r.ended["pass"]
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		for lines := bufio.NewReader(out); err == nil; {
			var line []byte
			line, err = lines.ReadBytes('\n')
			r.read(line)
		}
		err = cmd.Wait()
	}
	if err != nil {
		r.failed = append(r.failed, fmt.Sprintf("%s: %v", name, err))
	} else if r.ended["pass"] == passedBefore {
		r.failed = append(r.failed, name+": no test has passed")
	}
}

// read takes one event. It prints the output of failed tests and the result of each package.
func (r *report) read(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil {
		fmt.Fprint(r.out, string(line))
		return
	}
	key := event{Package: e.Package, Test: e.Test}
	switch e.Action {
	case "output":
		if e.Test == "" && strings.TrimSpace(e.Output) != "PASS" && !strings.Contains(e.Output, "[no test files]") {
			fmt.Fprint(r.out, e.Output)
		}
		r.output[key] += e.Output
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "fail":
		if e.Test != "" {
			fmt.Fprint(r.out, r.output[key])
		}
		r.failed = append(r.failed, strings.TrimSpace(e.Package+" "+e.Test)+said(r.output[key])+crash(r.output[key]))
		for k, output := range r.output { // a panic or a time-out ended the process
			if e.Test == "" && k.Package == e.Package && k.Test != "" {
				fmt.Fprint(r.out, output)
				r.failed = append(r.failed, k.Package+" "+k.Test+", which did not end"+crash(output))
			}
		}
	case "skip":
		if e.Test != "" {
			r.skip(key)
		}
	}
	if e.Action == "pass" || e.Action == "fail" || e.Action == "skip" {
		if e.Test != "" {
			r.ended[e.Action]++
		}
		if e.Test != "" && e.Elapsed > 1 {
			r.slow = append(r.slow, e)
		}
		delete(r.output, key)
	}
}

func (r *report) skip(test event) {
	why, isIntended := reason(r.output[test])
	r.skipped.add(why, test.Test)
	if r.tags != "" && strings.HasPrefix(why, "needs "+r.tags) {
		r.failed = append(r.failed, fmt.Sprintf("%s %s was skipped although its tier ran", test.Package, test.Test))
	}
	if r.strict && !isIntended {
		r.failed = append(r.failed, fmt.Sprintf("%s %s was skipped for a reason that testdata/tools/testall/skips.go does not list%s",
			test.Package, test.Test, said(r.output[test])))
	}
}

// testLine matches what a test itself reported, in contrast to the logs of nodes that it started.
var testLine = regexp.MustCompile(`(?m)^ +\w+\.go:\d+: (.+)`)

// said returns the last reports of a failed test. CI may keep only the end of a long output.
func said(output string) string {
	lines := testLine.FindAllString(output, -1)
	var out strings.Builder
	for _, line := range lines[max(0, len(lines)-shown):] {
		fmt.Fprintf(&out, "\n  %.300s", line)
	}
	return out.String()
}
