package upgradetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/node/admin"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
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

func (c imctl) program() child.Imctl { return child.Imctl{Path: c.path, Dir: c.dir} }

// try returns the output of a command. An error has the error output.
func (c imctl) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	return c.program().Run(ctx, args...)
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
	p, err := child.Start(c.program().Command(c.t.Context(), args...), filepath.Join(c.t.TempDir(), "log"))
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
		check(p.t, p.AwaitOutput(p.t.Context(), text))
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
	*child.Node
	t    *testing.T
	mqtt string
}

func newMember(t *testing.T, name string, flags ...string) *member {
	// The lease is not the default: format 1 took it from each start, and the migration has to keep it.
	n, err := child.NewNode(name, append([]string{"--lease", "8s"}, flags...)...)
	check(t, err)
	t.Cleanup(func() {
		n.Close()
		if t.Failed() && n.Process != nil {
			t.Log(n.Report())
		}
	})
	return &member{Node: n, t: t, mqtt: ports.Free(t)}
}

func (m *member) process() *process { return &process{m.Process, m.t} }

// under returns the node with the flags that a release knows.
func (m *member) under(c imctl) *child.Node {
	m.Flags = slices.DeleteFunc(m.Flags, func(flag string) bool { return flag == "--mqtt="+m.mqtt })
	if c.path != c.lacksMQTT {
		m.Flags = append(m.Flags, "--mqtt="+m.mqtt)
	}
	return m.Node
}

// start does not wait until the node is ready.
func (m *member) start(c imctl) *process {
	c.t.Helper()
	check(c.t, c.program().Start(m.under(c)))
	return m.process()
}
