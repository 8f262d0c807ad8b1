package upgradetest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"imroute/node/admin"
	"imroute/testdata/ports"
	"imroute/testdata/wait"
)

// machine runs imctl as an operator would: in one folder, with one context file, and with tokens.
type machine struct {
	t   *testing.T
	dir string

	lacksMQTT string // the path of a program that does not know --mqtt
}

// imctl is a path of the program on a machine.
type imctl struct {
	*machine
	path string
}

func (c imctl) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.path, args...)
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), "IMCTL_CONTEXT="+filepath.Join(c.dir, "context.json"))
	return cmd
}

// try returns the output of a command. An error has the error output.
func (c imctl) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	var stderr bytes.Buffer
	cmd := c.command(ctx, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s%s", filepath.Base(c.path), strings.Join(args, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func (c imctl) run(args ...string) string {
	c.t.Helper()
	out, err := c.try(append(args, "--timeout", "1m")...)
	check(c.t, err)
	return out
}

// verify compares the tables of all nodes. Just after a start, two nodes may replace their connection, and one
// of them then gives no answer. Tables that differ fail at once.
func (c imctl) verify() {
	c.t.Helper()
	wait.For(c.t, "the answers of all nodes", func() error {
		_, err := c.try("raft", "verify", "--timeout", "1m")
		if err != nil && !strings.Contains(err.Error(), "the tables of the others are the same") {
			c.t.Fatal(err)
		}
		return err
	})
}

// awaitNodes waits until that many nodes are up, and three of them vote.
func (c imctl) awaitNodes(up uint32) (status admin.ClusterStatus) {
	c.t.Helper()
	wait.For(c.t, fmt.Sprint(up, " nodes"), func() error {
		out, err := c.try("cluster", "status", "-o", "json")
		if err == nil {
			err = json.Unmarshal([]byte(out), &status)
		}
		if err == nil && (status.NodesUp != up || status.Voters < 3) {
			err = errors.New(out)
		}
		return err
	})
	return status
}

// process is a command in the background. It ends with the test.
type process struct {
	t    *testing.T
	cmd  *exec.Cmd
	log  string
	done chan struct{}
}

func (c imctl) background(args ...string) *process {
	c.t.Helper()
	log, err := os.CreateTemp(c.dir, "*.log")
	check(c.t, err)
	defer log.Close()
	p := &process{t: c.t, cmd: c.command(c.t.Context(), args...), log: log.Name(), done: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	check(c.t, p.cmd.Start())
	go func() {
		defer close(p.done)
		_ = p.cmd.Wait() // the tests read the output
	}()
	c.t.Cleanup(func() {
		<-p.done // the test's context has ended
		if out := p.output(); c.t.Failed() {
			c.t.Logf("--- %s\n%s", p.cmd, out[max(0, len(out)-3000):])
		}
	})
	return p
}

func (p *process) output() string {
	b, _ := os.ReadFile(p.log) // an empty output fails whoever waits for some
	return string(b)
}

// prints waits until the output has each of the texts.
func (p *process) prints(texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		wait.For(p.t, fmt.Sprintf("%q from %s", text, p.cmd), func() error {
			ended := p.ended()
			switch out := p.output(); {
			case strings.Contains(out, text):
				return nil
			case ended:
				p.t.Fatalf("%s ended without printing %q", p.cmd, text)
			}
			return errors.New("not printed")
		})
	}
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// stop ends the processes at the same time, and waits for them.
func stop(all ...*process) {
	for _, p := range all {
		_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have ended already
	}
	for _, p := range all {
		<-p.done
	}
}

// member is a node with fixed addresses, which any release can start.
type member struct {
	*process
	name, mesh, client, clientWS, admin, mqtt string
	listensForMQTT                            bool

	flags []string // of its first start; a supervisor repeats them at each one
}

func newMember(t *testing.T, name string, flags ...string) *member {
	ports := freePorts(t, 5)
	return &member{name: name, mesh: ports[0], client: ports[1], clientWS: ports[2], admin: ports[3], mqtt: ports[4], flags: flags}
}

// start does not wait until the node is ready.
func (m *member) start(c imctl) *process {
	c.t.Helper()
	flags := m.flags
	m.listensForMQTT = c.path != c.lacksMQTT
	if m.listensForMQTT {
		flags = append([]string{"--mqtt", m.mqtt}, flags...)
	}
	m.process = c.background(append([]string{
		"node", "start", "--name", m.name, "--data", m.name,
		"--mesh", m.mesh, "--client", m.client, "--client-ws", m.clientWS, "--admin", m.admin,
		"--lease", "8s", // not the default: format 1 took it from each start, and the migration has to keep it
	}, flags...)...)
	return m.process
}

func freePorts(t *testing.T, count int) (addrs []string) {
	for range count {
		addrs = append(addrs, ports.Free(t))
	}
	return addrs
}
