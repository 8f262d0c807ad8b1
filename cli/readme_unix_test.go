//go:build unix

package cli

import (
	"bufio"
	"context"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"imroute/testdata/kit/tier"
)

// TestReadme runs the commands of README.md and of the page that follows it, in a copy of this
// repository. Each command has its own terminal. `make test` is left out.
func TestReadme(t *testing.T) {
	tier.Long(t, "builds imctl and starts clusters")
	readme := readText(t, "../README.md") + readText(t, "../docs/start/first-cluster.md")
	dir := copyOfRepository(t)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	var running []*terminal
	endAll := func() {
		for _, r := range running {
			r.end(t)
		}
		running = nil
	}
	defer endAll()
	commands := 0
	for _, line := range shellLines(readme) {
		var ready *regexp.Regexp
		switch {
		case strings.HasPrefix(line, "make test"):
			continue
		case line == "make demo", strings.Contains(line, "imctl dev"):
			endAll()
			ready = regexp.MustCompile(`3 nodes are ready`)
		case strings.Contains(line, "client connect"):
			ready = regexp.MustCompile(`connected as bob`)
		}
		commands++
		term := open(ctx, t, dir, line)
		if ready == nil {
			if err := term.wait(); err != nil {
				t.Fatalf("%s: %v\n%s", line, err, term.said())
			}
			continue
		}
		running = append(running, term)
		term.await(t, ready)
	}
	if commands < 8 {
		t.Fatalf("README has %d commands only: did the blocks lose their language?", commands)
	}
}

// shellLines returns the commands of all blocks that are marked as shell.
func shellLines(doc string) (lines []string) {
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(doc, -1) {
		lines = append(lines, strings.Split(strings.TrimSpace(block[1]), "\n")...)
	}
	return lines
}

// copyOfRepository returns a folder with the files of a fresh clone.
func copyOfRepository(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		name, _ := filepath.Rel("..", path)
		if err != nil || name == "." {
			return err
		}
		if d.IsDir() {
			if d.Name() == ".git" {
				return fs.SkipDir
			}
			return os.Mkdir(filepath.Join(dir, name), 0o755)
		}
		if !d.Type().IsRegular() || name == "imctl" {
			return nil
		}
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, name), b, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// terminal is one command line that runs in a shell.
type terminal struct {
	cmd  *exec.Cmd
	line string
	done chan struct{}
	err  error // valid once done is closed

	mu    sync.Mutex
	out   strings.Builder
	lines chan string // closed at the end of the output
}

func open(ctx context.Context, t *testing.T, dir, line string) *terminal {
	t.Helper()
	term := &terminal{cmd: exec.CommandContext(ctx, "sh", "-c", "exec "+line), line: line, done: make(chan struct{}), lines: make(chan string, 1000)}
	term.cmd.Dir = dir
	term.cmd.Env = append(os.Environ(), "IMCTL_CONTEXT="+filepath.Join(dir, "context.json"), "MAKEFLAGS=")
	term.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches `make` and what it runs
	out, in := io.Pipe()
	term.cmd.Stdout, term.cmd.Stderr = in, in
	if err := term.cmd.Start(); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	go func() {
		term.err = term.cmd.Wait()
		_ = in.Close()
	}()
	go func() {
		defer close(term.done)
		defer close(term.lines)
		for s := bufio.NewScanner(out); s.Scan(); {
			term.mu.Lock()
			term.out.WriteString(s.Text() + "\n")
			term.mu.Unlock()
			select {
			case term.lines <- s.Text():
			default: // no reader is left
			}
		}
	}()
	return term
}

func (r *terminal) said() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.out.String()
}

func (r *terminal) wait() error {
	<-r.done
	return r.err
}

// await returns the groups of the first line that matches.
func (r *terminal) await(t *testing.T, want *regexp.Regexp) []string {
	t.Helper()
	for line := range r.lines {
		if found := want.FindStringSubmatch(line); found != nil {
			return found
		}
	}
	t.Fatalf("%s ended without %q:\n%s", r.line, want, r.said())
	return nil
}

// end sends the signal of Ctrl-C.
func (r *terminal) end(t *testing.T) {
	t.Helper()
	_ = syscall.Kill(-r.cmd.Process.Pid, syscall.SIGINT)
	select {
	case <-r.done:
	case <-time.After(scriptWait):
		_ = syscall.Kill(-r.cmd.Process.Pid, syscall.SIGKILL)
		t.Errorf("%s did not end after Ctrl-C:\n%s", r.line, r.said())
	}
}

// TestRenameModule gives the module a public path, as a publisher would.
func TestRenameModule(t *testing.T) {
	tier.Long(t, "rewrites a copy of the repository")
	dir := copyOfRepository(t)
	rename := open(t.Context(), t, dir, "make module MODULE=example.org/acme/imroute")
	if err := rename.wait(); err != nil { // the make target checks that all imports are found
		t.Fatalf("%v\n%s", err, rename.said())
	}
	for file, want := range map[string]string{
		"cli/imctl/main.go":          `"example.org/acme/imroute/cli"`,
		"README.md":                  "-require example.org/acme/imroute@",
		"docs/start/ai-assistant.md": `from "imroute/ai/react"`,
		"cli/internal/dist/wheel.go": `"imroute/py.typed"`,
	} {
		if !strings.Contains(readText(t, filepath.Join(dir, file)), want) {
			t.Errorf("%s lacks %s", file, want)
		}
	}
}
