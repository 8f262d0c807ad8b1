//go:build linux

package examplestest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
)

const (
	root     = "../../../../.."
	examples = root + "/docs/examples"
	patience = 2 * time.Minute // limits every wait
)

func TestMain(m *testing.M) {
	tier.PackageLong()
	os.Exit(child.Main(m))
}

func needPrograms(t *testing.T, names ...string) {
	t.Helper()
	tier.Long(t, "starts a cluster, and needs "+strings.Join(names, ", "))
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("%s is not installed: see make tools", name)
		}
	}
}

func readText(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func writeText(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

var takenBlocks sync.Map

// freePortBlock returns an address that lacks the last two digits of its port. All hundred ports
// are free, and outside the ranges of the other tests and of outgoing connections.
func freePortBlock(t *testing.T) string {
	t.Helper()
	for _, i := range rand.Perm(40) {
		prefix := fmt.Sprintf("127.0.0.1:%d", 30+i)
		if _, taken := takenBlocks.LoadOrStore(prefix, true); !taken && blockIsFree(prefix) {
			t.Cleanup(func() { takenBlocks.Delete(prefix) })
			return prefix
		}
	}
	t.Fatal("no block of free ports")
	return ""
}

func blockIsFree(prefix string) bool {
	for i := range 100 {
		l, err := net.Listen("tcp", fmt.Sprintf("%s%02d", prefix, i))
		if err != nil {
			return false
		}
		_ = l.Close()
	}
	return true
}

// program is a process that ends with the test, together with its children.
type program struct {
	cmd    *exec.Cmd
	exited chan struct{}

	mu     sync.Mutex
	output bytes.Buffer
}

func startProgram(t *testing.T, cmd *exec.Cmd) *program {
	t.Helper()
	p := &program{cmd: cmd, exited: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = p, p
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.exited)
		_ = cmd.Wait() // exitCode reports the outcome
	}()
	t.Cleanup(func() {
		p.kill()
		if text := p.text(); t.Failed() {
			t.Logf("%s:\n%s", cmd, text[max(0, len(text)-4000):])
		}
	})
	return p
}

func (p *program) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.Write(b)
}

func (p *program) text() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.String()
}

func (p *program) kill() {
	select {
	case <-p.exited:
	default:
		_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) // it may exit meanwhile
		<-p.exited
	}
}

func (p *program) exitCode(t *testing.T) int {
	t.Helper()
	select {
	case <-p.exited:
	case <-time.After(patience):
		t.Fatalf("%s still runs", p.cmd)
	}
	return p.cmd.ProcessState.ExitCode()
}
