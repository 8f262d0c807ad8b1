//go:build linux

package darttest

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const (
	dart = "../.."
	root = dart + "/../../.."
)

func TestMain(m *testing.M) {
	tier.PackageCI()
	_ = os.Setenv("DASH__SUPPRESS_ANALYTICS", "true") // the name is valid
	os.Exit(child.Main(m))
}

func needs(t testing.TB, programs ...string) {
	t.Helper()
	tier.Long(t, "runs the SDK for Dart")
	findPrograms(t, programs...)
}

// findPrograms skips the test unless Dart and these programs are installed.
func findPrograms(t testing.TB, programs ...string) {
	t.Helper()
	for _, program := range append(programs, "dart") {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed: see make tools", program)
		}
	}
}

func read(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func write(t testing.TB, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func run(t testing.TB, dir string, command ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "MAKEFLAGS=")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command[0], err, out)
	}
	return string(out)
}

// compile returns a file of the package as "kernel", "js" or "exe". It writes nothing into the checkout.
func compile(t testing.TB, format, source string) string {
	t.Helper()
	dir := t.TempDir()
	home, err := filepath.Abs(dart)
	if err != nil {
		t.Fatal(err)
	}
	const config = `{"configVersion":2,"packages":[{"name":"imroute","rootUri":%q,"packageUri":"lib/","languageVersion":"3.7"}]}`
	write(t, dir+"/packages.json", fmt.Sprintf(config, "file://"+home+"/"))
	out := filepath.Join(dir, "main."+map[string]string{"kernel": "dill", "js": "js", "exe": "exe"}[format])
	run(t, dart, "dart", "compile", format, "--packages="+dir+"/packages.json", "-o", out, source)
	return out
}

// jsCommand starts a module.
func jsCommand(module string, args ...string) []string {
	return append([]string{"node", "--no-warnings", module}, args...)
}

func url(n *faults.Node) string { return "ws://" + n.ClientWS + "/v1/ws" }

func startNode(t testing.TB) *faults.Node {
	t.Helper()
	return faults.Start(t, faults.Options{Nodes: 1, Timings: faults.PatientTimings()}).Nodes[0]
}

// process is a program that reads and writes lines. It ends with the test.
type process struct {
	cmd   *exec.Cmd
	input io.WriteCloser
	ended chan struct{}

	mu    sync.Mutex
	lines []string
}

func start(t *testing.T, command ...string) *process {
	t.Helper()
	p := &process{cmd: exec.Command(command[0], command[1:]...), ended: make(chan struct{})}
	p.cmd.Stderr, p.cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var err error
	if p.input, err = p.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	output, err := p.cmd.StdoutPipe()
	if err == nil {
		err = p.cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.ended)
		lines := bufio.NewScanner(output)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			p.mu.Lock()
			p.lines = append(p.lines, lines.Text())
			p.mu.Unlock()
		}
		_ = p.cmd.Wait() // ProcessState has the outcome
	}()
	t.Cleanup(p.kill)
	return p
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.ended
}

func (p *process) output() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.lines)
}

func (p *process) enter(t *testing.T, line string) {
	t.Helper()
	if _, err := fmt.Fprintln(p.input, line); err != nil {
		t.Fatal(err)
	}
}

func (p *process) await(t *testing.T, line string) {
	t.Helper()
	wait.For(t, line, func() error {
		if lines := p.output(); !slices.Contains(lines, line) {
			return fmt.Errorf("the output is %q", lines)
		}
		return nil
	})
}

// finish ends the input, and expects the program to exit with 0.
func (p *process) finish(t *testing.T) {
	t.Helper()
	_ = p.input.Close() // the program may have exited
	wait.For(t, "the exit", func() error {
		select {
		case <-p.ended:
			return nil
		default:
			return fmt.Errorf("the output is %q", p.output())
		}
	})
	if !p.cmd.ProcessState.Success() {
		t.Fatalf("%v after %q", p.cmd.ProcessState, p.output())
	}
}
