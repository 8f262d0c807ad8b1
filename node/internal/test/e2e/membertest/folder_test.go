package membertest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/datadir"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// refused expects that a start fails with this text.
func refused(c *testcluster.Cluster, cfg node.Config, want string) {
	c.T.Helper()
	n, err := c.Open(cfg)
	if err == nil {
		c.Stop(n)
	}
	if err == nil || !strings.Contains(err.Error(), want) {
		c.T.Fatalf("starting %s: %v, want %q", cfg.Name, err, want)
	}
}

// A clone of a node's disk is started beside the original. Nothing in the folder tells that it is a
// copy. The clone ends, and the original continues.
func TestCloneIsEnded(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, _ := c.Three()
		twice := c.Config("copy")
		if err := os.Truncate(filepath.Join(copyFolder(c, n2, twice.Data), "lock"), 0); err != nil {
			t.Fatal(err)
		}
		twice.Name = ""
		twin, err := c.Open(twice)
		c.Must(err)
		original := make(chan error, 1)
		go func() { original <- n2.Wait() }()
		ended := make(chan error, 1)
		go func() { ended <- twin.Wait() }()
		select {
		case err := <-ended:
			if !errors.Is(err, mesh.ErrTwin) || !strings.Contains(err.Error(), "delete the copy") {
				t.Errorf("the copy ended with %v", err)
			}
		case err := <-original:
			t.Fatalf("the node itself ended: %v", err)
		case <-c.Ctx.Done():
			t.Fatal("both run")
		}
		if err := c.Close(twin); err != nil {
			t.Error(err)
		}
		refused(c, twice, "is a copy") // without asking anybody, who might not reach the original then
		c.AwaitHealthy(n1)
		select {
		case err := <-original:
			t.Errorf("the node itself ended: %v", err)
		default:
		}
	})
}

// A process gives up no id of an incarnation that it has not reached. That one may be a clone's.
func TestRevokeOfAnotherProcessIsRefused(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		own := n.Parts().Owner.Current().Number()
		for incarnation, want := range map[wire.Incarnation]wire.Code{own: wire.OK, own + 1: wire.Unavailable} {
			q := &wire.RevokeRequest{Client: wire.ClientID{ID: "meter"}, Incarnation: incarnation, Epoch: 1}
			if reply, err := n.Parts().Owner.HandleRevoke(c.Ctx, 2, q); err != nil || reply.Code != want {
				t.Errorf("incarnation %d of %d: %+v, %v", incarnation, own, reply, err)
			}
		}
	})
}

// The last nodes to stop find no leader. At new addresses, they wait for the lease only if their folders
// do not show that they stopped in order.
func TestNewAddressWaitsOnlyWithoutProof(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		c.Stop(n1)
		c.Stop(n2)
		// While n3 leads, it would write its own end to its log. That entry is a proof too, once it is committed.
		c.Until("no leader", func() error {
			if id, ok := n3.Parts().Store.Leader(); ok {
				return fmt.Errorf("%v leads", id)
			}
			return nil
		})
		counter := filepath.Join(c.Dir("n3"), "boot.json")
		running, err := os.ReadFile(counter)
		c.Stop(n3)
		if err := errors.Join(err, os.WriteFile(counter, running, 0o600)); err != nil { // as after a kill
			t.Fatal(err)
		}
		for inOrder, n := range map[bool]*node.Node{true: n2, false: n3} {
			dir, err := datadir.Open(c.Dir(n.Name()))
			if err != nil || (dir.Fenced() != 0) != inOrder || dir.Close() != nil {
				t.Fatalf("the folder of %s: %v", n.Name(), err)
			}
		}
		first, err := c.Open(c.Config("n2"))
		if err != nil {
			t.Fatal(err)
		}
		cfg := c.Config("n3")
		cfg.Join = []string{first.Addrs().Mesh}
		second := c.StartNode(cfg)
		c.AwaitReady(first)
		c.Until("an expiry", func() error {
			if first.Parts().Lead.Stats().Expiries.Load()+second.Parts().Lead.Stats().Expiries.Load() == 0 {
				return errors.New("n3 has come up without the end of its lease")
			}
			return nil
		})
	})
}

func TestFolderMovedAway(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		if err := os.Rename(c.Dir("n1"), filepath.Join(c.TempDir(), "elsewhere")); err != nil {
			t.Skip("an open folder cannot be moved here:", err)
		}
		if err := c.AwaitEnd(n); !errors.Is(err, datadir.ErrGone) {
			t.Errorf("ended with %v", err)
		}
	})
}

// A write may fail before the node looks for its folder. The node names the cause all the same.
func TestWriteToFolderMovedAway(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		if err := os.Rename(c.Dir("n1"), filepath.Join(c.TempDir(), "elsewhere")); err != nil {
			t.Skip("an open folder cannot be moved here:", err)
		}
		err := n.Parts().Dir.SetMembers(nil)
		if err == nil {
			t.Fatal("a file was written to a folder that is gone")
		}
		_ = n.Parts().Member.Fail(err)
		if err := c.AwaitEnd(n); !errors.Is(err, datadir.ErrGone) {
			t.Errorf("ended with %v", err)
		}
	})
}

// Each file that is missing in a member's folder gives its own error. Where the error names a
// remedy, the remedy works.
func TestStartWithPartOfAFolder(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three()
		c.Stop(n3)
		lose := func(name string) (putBack func()) {
			path := filepath.Join(c.Dir("n3"), name)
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
			refused(c, c.Config("n3"), "restore the file from a copy")
			putBack()
		}
		lose("members.json")
		refused(c, c.Config("n3"), "members.json")
		cfg := c.Config("n3")
		cfg.Join = []string{n1.Addrs().Mesh}
		n3 = c.StartNode(cfg)
		c.AwaitHealthy(n1)
		c.Stop(n3)
		cfg.Join = nil
		c.StartNode(cfg) // the list is there again
		c.AwaitHealthy(n1)
	})
}

// A member's folder accepts a join token of its own cluster, because services start with the same
// flags every time. A token of another cluster is refused.
func TestTokenOfAnotherCluster(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		other, n1 := c.Found("other"), c.Found("n1")
		n2 := c.Join("n2", n1)
		c.Stop(n2)
		cfg := c.Config("n2")
		cfg.Join, cfg.Token = []string{other.Addrs().Mesh}, c.Token(other)
		refused(c, cfg, "--token is for another cluster than the one that the data folder")
		cfg.Join, cfg.Token = []string{n1.Addrs().Mesh}, c.Token(n1)
		c.StartNode(cfg)
	})
}

// Every node restarts at the former address of another node: n1 at n2's, n2 at n3's, n3 at n1's.
func TestAddressesRotate(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		at := map[string]string{"n1": n2.Addrs().Mesh, "n2": n3.Addrs().Mesh, "n3": n1.Addrs().Mesh}
		for _, n := range []*node.Node{n3, n2, n1} {
			c.Stop(n)
		}
		var all []*node.Node
		for name, addr := range at {
			cfg := c.Config(name)
			cfg.Mesh.Bind = addr
			n, err := c.Open(cfg)
			if err != nil {
				t.Fatalf("opening %s at %s: %v", name, addr, err)
			}
			all = append(all, n)
		}
		for _, n := range all {
			c.AwaitReady(n)
		}
		for _, n := range all {
			c.AwaitHealthy(n)
			c.Until("the new addresses", func() error {
				for _, m := range n.Parts().Table.Nodes() {
					if m.Addrs.Mesh != at[m.Name] {
						return errors.New(m.Name + " is at " + m.Addrs.Mesh + ", want " + at[m.Name])
					}
				}
				return nil
			})
		}
	})
}
