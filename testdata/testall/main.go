// Command testall runs several "go test", one after the other. At the end it prints what failed, what
// was skipped, and which tests were slowest. "make test" uses it. Each argument is the argument
// list of one run. It may begin with a variable for the environment:
//
//	go run ./testdata/testall "-race ./mesh/..." "CGO_ENABLED=0 ./cli"
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// event is a line of "go test -json".
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// report collects the results of all runs.
type report struct {
	output  map[event]string    // of tests that have not ended, by package and test
	failed  []string            // package and test
	skipped map[string][]string // by reason
	slow    []event             // tests that took seconds
}

// shown is how many of the slowest tests are printed, and how many reports of a failed test.
const shown = 15

func main() {
	r := report{output: map[event]string{}, skipped: map[string][]string{}}
	for _, args := range os.Args[1:] {
		r.run(strings.Fields(args))
	}
	slices.SortFunc(r.slow, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	for _, e := range r.slow[:min(shown, len(r.slow))] {
		fmt.Printf("%4.0f s  %s %s\n", e.Elapsed, e.Package, e.Test)
	}
	for why, tests := range r.skipped {
		fmt.Printf("skipped, %s: %s\n", why, strings.Join(tests, ", "))
	}
	if len(r.failed) > 0 {
		fmt.Printf("failed:\n  %s\n", strings.Join(r.failed, "\n  "))
		os.Exit(1)
	}
	fmt.Println("nothing failed")
}

// run runs "go test" once.
func (r *report) run(args []string) {
	name := fmt.Sprintf("go test %.80s", strings.Join(args, " "))
	fmt.Println(name)
	cmd := exec.Command("go", "test", "-json", "-vet=off") // make lint vets
	if !strings.HasPrefix(args[0], "-") && strings.Contains(args[0], "=") {
		cmd.Env, args = append(os.Environ(), args[0]), args[1:]
	}
	cmd.Args, cmd.Stderr = append(cmd.Args, args...), os.Stderr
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
	}
}

// read takes one event. It prints the output of failed tests and the result of each package.
func (r *report) read(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil {
		fmt.Print(string(line))
		return
	}
	key := event{Package: e.Package, Test: e.Test}
	switch e.Action {
	case "output":
		if e.Test == "" && strings.TrimSpace(e.Output) != "PASS" {
			fmt.Print(e.Output)
		}
		r.output[key] += e.Output
	case "build-output":
		fmt.Print(e.Output)
	case "fail":
		if e.Test != "" {
			fmt.Print(r.output[key])
		}
		r.failed = append(r.failed, strings.TrimSpace(e.Package+" "+e.Test)+said(r.output[key]))
		for k, output := range r.output { // a panic or a time-out ended the process
			if e.Test == "" && k.Package == e.Package && k.Test != "" {
				fmt.Print(output)
				r.failed = append(r.failed, k.Package+" "+k.Test+", which did not end")
			}
		}
	case "skip":
		if why := reason(r.output[key]); e.Test != "" && !slices.Contains(r.skipped[why], e.Test) {
			r.skipped[why] = append(r.skipped[why], e.Test)
		}
	}
	if e.Action == "pass" || e.Action == "fail" || e.Action == "skip" {
		if e.Test != "" && e.Elapsed > 1 {
			r.slow = append(r.slow, e)
		}
		delete(r.output, key)
	}
}

// testLine matches what a test itself reported, in contrast to the logs of nodes that it started.
var testLine = regexp.MustCompile(`(?m)^ +\w+\.go:\d+: .*`)

// said returns the last reports of a failed test. CI may keep only the end of a long output.
func said(output string) string {
	lines := testLine.FindAllString(output, -1)
	var out strings.Builder
	for _, line := range lines[max(0, len(lines)-shown):] {
		fmt.Fprintf(&out, "\n  %.300s", line)
	}
	return out.String()
}

// reason returns what a test said when it was skipped.
func reason(output string) string {
	for line := range strings.Lines(output) {
		if _, why, ok := strings.Cut(line, "_test.go:"); ok {
			_, why, _ = strings.Cut(why, ": ")
			return strings.TrimSpace(why)
		}
	}
	return "no reason given"
}
