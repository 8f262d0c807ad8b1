package livetest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/testkit/release"
	"imroute/testdata/testcluster"
	"imroute/testdata/wait"
)

// oldCommand is a running command of a release's imctl. It collects its output.
type oldCommand struct {
	t     *testing.T
	mu    sync.Mutex
	out   bytes.Buffer
	ended bool
}

func (c *oldCommand) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.out.Write(b)
}

// prints waits until the output matches.
func (c *oldCommand) prints(pattern string) {
	c.t.Helper()
	want := regexp.MustCompile(pattern)
	wait.For(c.t, "output "+pattern, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if want.Match(c.out.Bytes()) {
			return nil
		}
		if c.ended {
			c.t.Fatalf("want %s, but the command ended with %q", pattern, &c.out)
		}
		return fmt.Errorf("got %q", &c.out)
	})
}

func startOldCommand(t *testing.T, imctl string, args ...string) *oldCommand {
	t.Helper()
	c := &oldCommand{t: t}
	cmd := exec.CommandContext(t.Context(), imctl, args...)
	home := t.TempDir() // without the contexts of whoever runs the test
	cmd.Env = append(os.Environ(), "HOME="+home, "XDG_CONFIG_HOME="+home)
	cmd.Stdout, cmd.Stderr = c, c
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		_ = cmd.Wait() // the output tells how it went
		c.mu.Lock()
		defer c.mu.Unlock()
		c.ended = true
	})
	t.Cleanup(running.Wait)
	return c
}

// TestClientsOfTheFirstRelease runs that release's imctl against present nodes, in both its forms.
func TestClientsOfTheFirstRelease(t *testing.T) {
	imctl := release.Binary(t, release.Format1)
	for form, addrOf := range map[string]func(*node.Node) string{
		"binary": func(n *node.Node) string { return n.Addrs().ClientTCP },
		"JSON":   func(n *node.Node) string { return "ws://" + n.Addrs().ClientWS + "/v1/ws" },
	} {
		t.Run(form, func(t *testing.T) {
			c := testcluster.Parallel(t)
			n1, n2, n3 := c.Three(testcluster.KeepLease)
			old := func(at *node.Node, args ...string) *oldCommand {
				return startOldCommand(t, imctl, append(args, "--addr", addrOf(at), "--client-token", "unused", "--timeout", "1m")...)
			}
			watcher := old(n1, "presence", "watch", "bob")
			watcher.prints(`bob +offline`)
			bob := old(n3, "client", "connect", "--as", "bob", "--group", "lobby")
			bob.prints(`connected as bob`)
			watcher.prints(`bob +online +n3`)

			t.Log("messages and acknowledgements, between old and new clients")
			alice := c.Dial("alice", n1)
			alice.Sends("bob", "from new", wire.AckClient, wire.Delivered, patience)
			bob.prints(`alice: from new`)
			carol := old(n2, "client", "send", "--as", "carol", "--to", "alice", "--ack", "client", "from old")
			alice.Hears("from old")
			carol.prints(`^delivered`)
			old(n2, "client", "send", "--as", "dave", "--to", "nobody", "x").prints(`offline`)

			t.Log("groups")
			old(n1, "client", "send", "--as", "erin", "--group", "lobby", "--ack", "client", "to all").prints(`^delivered`)
			bob.prints(`erin.*to all`)

			t.Log("services")
			old(n2, "client", "serve", "echo").prints(`echo`)
			old(n1, "client", "request", "echo", "an answer").prints(`^an answer`)

			t.Log("a stored message arrives as a plain one")
			if _, err := alice.Send(c.Ctx, "bob", []byte("stored"), client.Keep()); err != nil {
				t.Fatal(err)
			}
			bob.prints(`alice: stored`)

			t.Log("a move")
			if _, err := n1.Parts().DrainNode(c.Ctx, "n3", false); err != nil {
				t.Fatal(err)
			}
			watcher.prints(`bob +online +n[12]`)
			old(n1, "client", "send", "--as", "fred", "--group", "lobby", "after the move").prints(`^delivered`)
			bob.prints(`fred.*after the move`)
		})
	}
}
