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
	"testing"

	"imroute/node/admin"
	"imroute/node/internal/testkit/child"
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
	*child.Process
	t *testing.T
}

func (c imctl) background(args ...string) *process {
	c.t.Helper()
	p, err := child.Start(c.command(c.t.Context(), args...), filepath.Join(c.t.TempDir(), "log"))
	check(c.t, err)
	c.t.Cleanup(func() {
		p.Kill()
		if c.t.Failed() {
			c.t.Log(p.Report())
		}
	})
	return &process{p, c.t}
}

// prints waits until the output has each of the texts.
func (p *process) prints(texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		printed := func() bool { return strings.Contains(p.Output(), text) }
		if err := p.Await(p.t.Context(), wait.True(printed)); err != nil {
			p.t.Fatalf("waiting for %q from %s: %v", text, p.Cmd, err)
		}
	}
}

// stop ends the processes at the same time, and waits for them.
func stop(all ...*process) {
	for _, p := range all {
		_ = p.Terminate() // it may have ended already
	}
	for _, p := range all {
		<-p.Exited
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
	return &member{
		name: name, flags: flags,
		mesh: ports.Free(t), client: ports.Free(t), clientWS: ports.Free(t), admin: ports.Free(t), mqtt: ports.Free(t),
	}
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
