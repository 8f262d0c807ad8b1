//go:build unix

package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// TestReadmeSession types the commands of README's session, and expects the lines that it shows.
func TestReadmeSession(t *testing.T) {
	tier.Long(t, "starts a cluster and waits for a lease to end")
	s := &shellSession{dir: t.TempDir(), addrs: map[string]string{}}
	t.Cleanup(func() {
		for _, job := range s.jobs {
			_ = job.wait() // the end of the test's context has killed it
		}
	})
	for _, lines := range transcriptSteps(t, "console") {
		s.run(t, lines[0], lines[1:])
	}
}

// TestReadmeProgram runs README's program in a module of its own, and then once more on the same data.
func TestReadmeProgram(t *testing.T) {
	tier.Long(t, "builds a program")
	clone, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	mesh, admin := ports.Free(t), ports.Free(t)
	source := strings.NewReplacer(
		`Join: []string{"127.0.0.1:7900"}`, fmt.Sprintf("Mesh: node.Bind{Bind: %[1]q}, Join: []string{%[1]q}", mesh),
		"127.0.0.1:7903", admin,
	).Replace(blocks(t, "../README.md", "go")[0])
	s := &shellSession{dir: t.TempDir(), addrs: map[string]string{"127.0.0.1:7903": admin}}
	if err := os.WriteFile(filepath.Join(s.dir, "main.go"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	steps := transcriptSteps(t, "shellsession")
	edit, run, find := steps[0], steps[1], steps[2]
	setUp := exec.CommandContext(t.Context(), "sh", "-c", "go mod init hello && "+strings.Replace(edit[0], "/path/to/imroute", clone, 1))
	setUp.Dir = s.dir
	if out, err := setUp.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", edit[0], err, out)
	}
	for _, count := range []string{"report 1", "report 2"} {
		t.Run(count, func(t *testing.T) {
			program := open(context.WithoutCancel(t.Context()), t, s.dir, run[0])
			defer program.end(t)
			for _, line := range run[1:] {
				program.await(t, linePattern(strings.Replace(line, "report 1", count, 1)))
			}
			s.run(t, find[0], find[1:])
		})
	}
}

// transcriptSteps returns the commands in README's blocks of a language, each followed by the lines that it prints.
func transcriptSteps(t *testing.T, language string) (steps [][]string) {
	t.Helper()
	transcript := "\n" + strings.Join(blocks(t, "../README.md", language), "")
	for _, step := range strings.Split(transcript, "\n$ ")[1:] {
		steps = append(steps, strings.Split(strings.TrimSpace(step), "\n"))
	}
	return steps
}

// shellSession stands in for a reader's shell.
type shellSession struct {
	dir   string
	jobs  []*terminal       // the commands that ended with &
	addrs map[string]string // from the addresses in README to those of this run
}

const freePorts = " --mesh 127.0.0.1:0 --client 127.0.0.1:0 --client-ws 127.0.0.1:0 --admin 127.0.0.1:0"

var (
	loopbackAddr = regexp.MustCompile(`127\.0\.0\.1:\d+`)
	// varying matches what differs between runs. Either of n2 and n3 may take over from n1.
	varying = regexp.MustCompile(loopbackAddr.String() + `|epoch:? +\d+|\bn[23]\b|…`)
)

func (s *shellSession) run(t *testing.T, line string, want []string) {
	t.Helper()
	line = loopbackAddr.ReplaceAllStringFunc(line, func(shown string) string {
		if addr, ok := s.addrs[shown]; ok {
			return addr
		}
		return "127.0.0.1:0"
	})
	var victim int
	if _, err := fmt.Sscanf(line, "kill -9 %%%d", &victim); err == nil {
		if err := s.jobs[victim-1].cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		s.awaitLastJob(t, want)
		return
	}
	if line, ok := strings.CutSuffix(line, " &"); ok {
		if strings.Contains(line, "node start") {
			line += freePorts
		}
		s.jobs = append(s.jobs, open(t.Context(), t, s.dir, line))
		s.awaitLastJob(t, want)
		return
	}
	// A reader types more slowly than a test, so a command may have to be repeated.
	wait.For(t, line, func() error {
		term := open(t.Context(), t, s.dir, line)
		if err := term.wait(); err != nil {
			return fmt.Errorf("%w\n%s", err, term.said())
		}
		return s.match(term.said(), want)
	})
}

func (s *shellSession) awaitLastJob(t *testing.T, want []string) {
	t.Helper()
	job := s.jobs[len(s.jobs)-1]
	wait.For(t, job.line, func() error { return s.match(job.said(), want) })
}

// match finds each wanted line in the output, and learns the addresses in it.
func (s *shellSession) match(output string, want []string) error {
	for _, line := range want {
		found := linePattern(line).FindStringSubmatch(output)
		if found == nil {
			return fmt.Errorf("README shows %q, but the output is\n%s", line, output)
		}
		for i, shown := range loopbackAddr.FindAllString(line, -1) {
			s.addrs[shown] = found[i+1]
		}
	}
	return nil
}

// linePattern matches a line of README's output in any run. It has a group for each address.
func linePattern(line string) *regexp.Regexp {
	fixed := varying.Split(line, -1)
	pattern := regexp.QuoteMeta(fixed[0])
	for i, part := range varying.FindAllString(line, -1) {
		switch {
		case loopbackAddr.MatchString(part):
			pattern += "(" + loopbackAddr.String() + ")"
		case part == "…":
			pattern += ".*"
		case part[0] == 'n':
			pattern += "n[23]"
		default:
			pattern += `epoch:? +\d+`
		}
		pattern += regexp.QuoteMeta(fixed[i+1])
	}
	return regexp.MustCompile("(?m)^" + pattern + "$")
}
