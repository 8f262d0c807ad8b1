package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/datadir"
)

// ends waits until a node ends by itself, and returns the reason.
func (c *cluster) ends(n *Node) error {
	c.t.Helper()
	ended := make(chan error, 1)
	go func() { ended <- n.Wait() }()
	select {
	case err := <-ended:
		c.stop(n)
		return err
	case <-time.After(patience):
		c.t.Fatalf("%s did not end", n.Name())
		return nil
	}
}

// refused expects that a start fails with this text.
func (c *cluster) refused(cfg Config, want string) {
	c.t.Helper()
	n, err := c.open(cfg)
	if err == nil {
		c.stop(n)
	}
	if err == nil || !strings.Contains(err.Error(), want) {
		c.t.Fatalf("starting %s: %v, want %q", cfg.Name, err, want)
	}
}

// healthy waits until the cluster of three is complete.
func (c *cluster) healthy(at *Node) {
	c.t.Helper()
	c.until("health", func() error {
		s, err := at.ops.ClusterStatus(c.ctx)
		if err == nil && (s.Health != admin.HealthOK || s.Voters != 3 || s.NodesUp != 3) {
			err = errors.New(s.Health + ": " + strings.Join(s.Problems, "; "))
		}
		return err
	})
}

// A clone of a node's disk is started beside the original. Nothing in the folder tells that it is a
// copy. The clone ends, and the original continues.
func TestCloneIsEnded(t *testing.T) {
	c := newCluster(t)
	n1, n2, _ := c.three()
	twice := c.config("copy")
	if err := os.Truncate(filepath.Join(c.copyFolder(n2, twice.Data), "lock"), 0); err != nil {
		t.Fatal(err)
	}
	twice.Name = ""
	twin, err := New(twice, testLog("copy"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	if err := twin.Open(ctx); err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	c.up["copy"] = twin
	c.mu.Unlock()
	ended := make(chan error, 1)
	go func() { ended <- twin.Wait() }()
	select {
	case err := <-ended:
		if !errors.Is(err, mesh.ErrTwin) || !strings.Contains(err.Error(), "delete the copy") {
			t.Errorf("the copy ended with %v", err)
		}
	case <-n2.ctx.Done():
		t.Fatalf("the node itself ended: %v", n2.Wait())
	case <-ctx.Done():
		t.Fatal("both run")
	}
	c.mu.Lock()
	delete(c.up, "copy")
	c.mu.Unlock()
	if err := closeNode(twin); err != nil {
		t.Error(err)
	}
	c.refused(twice, "is a copy") // without asking anybody, who might not reach the original then
	c.healthy(n1)
	select {
	case <-n2.ctx.Done():
		t.Errorf("the node itself ended: %v", n2.Wait())
	default:
	}
}

// A process gives up no id of an incarnation that it has not reached. That one may be a clone's.
func TestRevokeOfAnotherProcessIsRefused(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1")
	own := n.own.Life().Incarnation()
	for incarnation, want := range map[wire.Incarnation]wire.Code{own: wire.OK, own + 1: wire.Unavailable} {
		q := &wire.RevokeRequest{Client: wire.ClientID{ID: "meter"}, Incarnation: incarnation, Epoch: 1}
		if reply, err := n.own.HandleRevoke(c.ctx, 2, q); err != nil || reply.Code != want {
			t.Errorf("incarnation %d of %d: %+v, %v", incarnation, own, reply, err)
		}
	}
}

// The last nodes to stop find no leader. At new addresses, they wait for the lease only if their folders
// do not show that they stopped in order.
func TestNewAddressWaitsOnlyWithoutProof(t *testing.T) {
	long(t)
	c := newCluster(t)
	n1, n2, n3 := c.three()
	c.stop(n1)
	c.stop(n2)
	// While n3 leads, it would write its own end to its log. That entry is a proof too, once it is committed.
	c.until("no leader", func() error {
		if id, ok := n3.store.Leader(); ok {
			return fmt.Errorf("%v leads", id)
		}
		return nil
	})
	counter := filepath.Join(c.dir["n3"], "boot.json")
	running, err := os.ReadFile(counter)
	c.stop(n3)
	if err := errors.Join(err, os.WriteFile(counter, running, 0o600)); err != nil { // as after a kill
		t.Fatal(err)
	}
	for inOrder, n := range map[bool]*Node{true: n2, false: n3} {
		dir, err := datadir.Open(n.cfg.Data)
		if err != nil || (dir.Fenced() != 0) != inOrder || dir.Close() != nil {
			t.Fatalf("the folder of %s: %v", n.Name(), err)
		}
	}
	first, err := c.open(c.config("n2"))
	if err != nil {
		t.Fatal(err)
	}
	cfg := c.config("n3")
	cfg.Join = []string{first.Addrs().Mesh}
	second := c.start(cfg)
	c.ready(first)
	c.until("an expiry", func() error {
		if first.lead.Stats().Expiries.Load()+second.lead.Stats().Expiries.Load() == 0 {
			return errors.New("n3 has come up without the end of its lease")
		}
		return nil
	})
}

func TestFolderMovedAway(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1")
	if err := os.Rename(c.dir["n1"], filepath.Join(t.TempDir(), "elsewhere")); err != nil {
		t.Skip("an open folder cannot be moved here:", err)
	}
	if err := c.ends(n); !errors.Is(err, datadir.ErrGone) {
		t.Errorf("ended with %v", err)
	}
}

// A write may fail before the node looks for its folder. The node names the cause all the same.
func TestWriteToFolderMovedAway(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1")
	if err := os.Rename(c.dir["n1"], filepath.Join(t.TempDir(), "elsewhere")); err != nil {
		t.Skip("an open folder cannot be moved here:", err)
	}
	err := n.dir.SetMembers(nil)
	if err == nil {
		t.Fatal("a file was written to a folder that is gone")
	}
	n.fatal(err)
	if err := c.ends(n); !errors.Is(err, datadir.ErrGone) {
		t.Errorf("ended with %v", err)
	}
}

// Each file that is missing in a member's folder gives its own error. Where the error names a
// remedy, the remedy works.
func TestStartWithPartOfAFolder(t *testing.T) {
	long(t)
	c := newCluster(t)
	n1, _, n3 := c.three()
	c.stop(n3)
	lose := func(name string) (putBack func()) {
		path := filepath.Join(c.dir["n3"], name)
		b, err := os.ReadFile(path)
		if err == nil {
			err = os.Remove(path)
		}
		if err != nil {
			t.Fatal(err)
		}
		return func() {
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	lose("identity/copies.key") // or the node would restore the others
	for _, name := range []string{"identity/node.key", "secrets/client.key"} {
		putBack := lose(name)
		c.refused(c.config("n3"), "restore the file from a copy")
		putBack()
	}
	lose("members.json")
	c.refused(c.config("n3"), "members.json")
	cfg := c.config("n3")
	cfg.Join = []string{n1.Addrs().Mesh}
	n3 = c.start(cfg)
	c.healthy(n1)
	c.stop(n3)
	cfg.Join = nil
	c.start(cfg) // the list is there again
	c.healthy(n1)
}

// A member's folder accepts a join token of its own cluster, because services start with the same
// flags every time. A token of another cluster is refused.
func TestTokenOfAnotherCluster(t *testing.T) {
	c := newCluster(t)
	other, n1 := c.found("other"), c.found("n1")
	n2 := c.join("n2", n1)
	c.stop(n2)
	cfg := c.config("n2")
	cfg.Join, cfg.Token = []string{other.Addrs().Mesh}, c.token(other)
	c.refused(cfg, "--token is for another cluster than the one that the data folder")
	cfg.Join, cfg.Token = []string{n1.Addrs().Mesh}, c.token(n1)
	c.start(cfg)
}

// Every node restarts at the former address of another node: n1 at n2's, n2 at n3's, n3 at n1's.
func TestAddressesRotate(t *testing.T) {
	c := newCluster(t)
	n1, n2, n3 := c.three()
	at := map[string]string{"n1": n2.Addrs().Mesh, "n2": n3.Addrs().Mesh, "n3": n1.Addrs().Mesh}
	for _, n := range []*Node{n3, n2, n1} {
		c.stop(n)
	}
	var all []*Node
	for name, addr := range at {
		cfg := c.config(name)
		cfg.Mesh.Bind = addr
		n, err := c.open(cfg)
		if err != nil {
			t.Fatalf("opening %s at %s: %v", name, addr, err)
		}
		all = append(all, n)
	}
	for _, n := range all {
		c.ready(n)
	}
	for _, n := range all {
		c.healthy(n)
		c.until("the new addresses", func() error {
			for _, m := range n.fsm.Nodes() {
				if m.Addrs.Mesh != at[m.Name] {
					return errors.New(m.Name + " is at " + m.Addrs.Mesh + ", want " + at[m.Name])
				}
			}
			return nil
		})
	}
}
