package membertest

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/datadir"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// secure turns development mode off, in which nobody needs a token.
func secure(cfg *node.Config) { cfg.Dev = false }

// copied is what somebody has who copied the data folder of a node.
type copied struct {
	t    testing.TB
	path string
}

func copyOf(c *testcluster.Cluster, n *node.Node) copied {
	c.T.Helper()
	return copied{t: c.T, path: copyFolder(c, n, c.T.TempDir())}
}

// copyFolder copies the data of a running node, which may rename files meanwhile.
func copyFolder(c *testcluster.Cluster, n *node.Node, to string) string {
	c.T.Helper()
	c.Until("the data is copied", func() error {
		return errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(c.Dir(n.Name()))))
	})
	return to
}

func (f copied) read(s datadir.Secret) []byte {
	f.t.Helper()
	b, err := os.ReadFile(filepath.Join(f.path, filepath.FromSlash(string(s))))
	if err != nil {
		f.t.Fatal(err)
	}
	return b
}

// forge makes an identity for a node with the CA key of the folder and a key of its own.
func (f copied) forge(as wire.NodeID) *identity.Identity {
	f.t.Helper()
	caCert := f.read(datadir.CACert)
	cas, err := identity.LoadCAs(caCert, f.read(datadir.CAKey))
	if err != nil {
		f.t.Fatal(err)
	}
	key := identity.NewKey()
	keyPEM := identity.KeyPEM(key)
	cert, err := cas[0].IssueNode(as, key.Public(), time.Hour)
	if err != nil {
		f.t.Fatal(err)
	}
	id, err := identity.Load(cert, keyPEM, caCert, identity.NoKeys)
	if err != nil {
		f.t.Fatal(err)
	}
	return id
}

// TestCopyOfARemovedNode: a removed node takes its power with it, also for somebody who has copied
// its folder before.
func TestCopyOfARemovedNode(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(secure)
		c.Until("n3 holds the CA key", func() error {
			if !n3.Parts().Dir.HasSecret(datadir.CAKey) {
				return errors.New("it does not")
			}
			return nil
		})
		f := copyOf(c, n3)
		if err := n2.Parts().RemoveNode(c.Ctx, "n3", true); err != nil {
			t.Fatal(err)
		}
		c.Until("n3 is gone", func() error {
			if !n1.Parts().Table.Removed(n3.ID()) {
				return errors.New("still a member")
			}
			return nil
		})
		t.Log("it cannot enter the mesh under its own name, another one or a new one")
		its, err := identity.Load(f.read(datadir.NodeCert), f.read(datadir.NodeKey), f.read(datadir.CACert), identity.NoKeys)
		if err != nil {
			t.Fatal(err)
		}
		addr := n1.Addrs().Mesh
		for id, want := range map[*identity.Identity]error{
			its: mesh.ErrNotMember, f.forge(n3.ID()): mesh.ErrNotMember, f.forge(wire.NodeID(wire.NewID())): mesh.ErrNotMember,
			f.forge(n2.ID()): identity.ErrRefused,
		} {
			if _, err := mesh.Probe(c.Ctx, c.ListenPacket, addr, 0, id); !errors.Is(err, want) {
				t.Errorf("node %v: %v, want %v", id.Node, err, want)
			}
		}
		t.Log("nor can it answer in the place of another node")
		if _, err := n1.Parts().Secrets.Identity().VerifyPeer([]*x509.Certificate{f.forge(n2.ID()).Cert.Leaf}); !errors.Is(err, identity.ErrRefused) {
			t.Errorf("n1 takes the copy for n2: %v", err)
		}
		t.Log("its secrets open nothing any more")
		secrets := n3.Parts().Secrets.Secrets()
		if n1.Parts().CheckToken(secrets.AdminToken) {
			t.Error("its operators' token still opens the admin API")
		}
		if e, ok := errors.AsType[*wire.Error](loginWith(c, n1, "eve", secrets.ClientKeys)); !ok || e.Code != wire.BadToken {
			t.Errorf("it still signs login tokens: %v", e)
		}
		t.Log("the node itself has deleted its secrets")
		if err := n3.Wait(); !errors.Is(err, ownership.ErrRemoved) {
			t.Errorf("n3 ended with %v", err)
		}
		_ = c.Close(n3)
		holdsNothing(c, "n3")
	})
}

// loginWith logs a client in with a token that was signed with a key file.
func loginWith(c *testcluster.Cluster, at *node.Node, id, keyFile string) error {
	c.T.Helper()
	keys, err := auth.ParseKeys([]byte(keyFile))
	if err != nil {
		c.T.Fatal(err)
	}
	cfg, u := testcluster.DialConfig(id, at)
	if cfg.Token, err = auth.Sign(keys[0], auth.Token{Client: wire.ClientID{ID: id}, Begins: time.Now(), TTL: time.Minute}); err != nil {
		c.T.Fatal(err)
	}
	return c.TryDial(cfg, u)
}

// TestRotate: all secrets are replaced while the cluster runs. The former ones open nothing, and
// clients stay connected.
func TestRotate(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(secure)
		was, old := *n2.Parts().Secrets.Secrets(), copyOf(c, n1)
		if err := loginWith(c, n1, "bob", was.ClientKeys); err != nil {
			t.Fatal(err)
		}
		sessions, formerCA := n1.Parts().Gateway.Count(), n1.Parts().Secrets.Identity().CA()
		for _, secret := range admin.Secrets {
			if err := n1.Parts().Rotate(c.Ctx, secret); err != nil {
				t.Fatal(err)
			}
		}
		c.Until("new secrets everywhere", func() error {
			for _, at := range []*node.Node{n1, n2, n3} {
				for _, of := range []*node.Node{n1, n2, n3} {
					if id := of.Parts().Secrets.Identity(); len(id.CAs()) != 1 || id.CA() == formerCA {
						return fmt.Errorf("%s has no certificate of the new CA alone", of.Name())
					}
					now := of.Parts().Secrets.Secrets()
					if now.ClientKeys == was.ClientKeys || !at.Parts().CheckToken(now.AdminToken) || at.Parts().CheckToken(was.AdminToken) {
						return fmt.Errorf("not that of %s at %s", of.Name(), at.Name())
					}
				}
			}
			return nil
		})
		if _, err := n1.Parts().Secrets.Identity().VerifyPeer([]*x509.Certificate{old.forge(n2.ID()).Cert.Leaf}); err == nil {
			t.Error("the former CA still admits nodes")
		}
		if e, ok := errors.AsType[*wire.Error](loginWith(c, n3, "eve", was.ClientKeys)); !ok || e.Code != wire.BadToken {
			t.Errorf("a login token of the former key: %v", e)
		}
		if err := loginWith(c, n3, "ann", n1.Parts().Secrets.Secrets().ClientKeys); err != nil {
			t.Errorf("a login token of a new key: %v", err)
		}
		if n := n1.Parts().Gateway.Count(); n != sessions {
			t.Errorf("%d of %d sessions are left", n, sessions)
		}
	})
}

// holdsNothing checks that a former member has no secrets any more, and does not start again.
func holdsNothing(c *testcluster.Cluster, name string) {
	c.T.Helper()
	for _, s := range []datadir.Secret{datadir.NodeKey, datadir.CAKey, datadir.AdminTok, datadir.ClientKey, datadir.Discovery} {
		if _, err := os.Stat(filepath.Join(c.Dir(name), filepath.FromSlash(string(s)))); !errors.Is(err, os.ErrNotExist) {
			c.T.Errorf("%s is left: %v", s, err)
		}
	}
	if _, err := c.Open(c.Config(name)); !errors.Is(err, ownership.ErrRemoved) {
		c.T.Errorf("%s starts again: %v", name, err)
	}
}

// TestForeignCertificate: a member gets a certificate for itself alone. A node that stops to be a
// voter gives up the CA key.
func TestForeignCertificate(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1", secure)
		cfg := c.Joining("n2", n1)
		cfg.Dev = false
		n2 := c.StartNode(cfg)
		key := identity.NewKey()
		asks := func(as *node.Node, key any) error {
			pub, err := x509.MarshalPKIXPublicKey(key)
			if err != nil {
				t.Fatal(err)
			}
			q := struct {
				Node wire.NodeID `cbor:"1,keyasint"`
				Key  []byte      `cbor:"2,keyasint"`
			}{as.ID(), pub}
			return n2.Parts().Quorum.Ask(c.Ctx, n1.ID(), wire.CallSecrets, q, &struct{}{})
		}
		for as, want := range map[*node.Node]string{n1: "only node n1 itself", n2: "another key"} {
			if err := asks(as, key.Public()); testcluster.IsError(err, want) != nil {
				t.Errorf("a certificate for %s with a new key: %v", as.Name(), err)
			}
		}
		if err := asks(n2, n2.Parts().Secrets.Identity().Cert.Leaf.PublicKey); err != nil {
			t.Errorf("n2 gets none for itself: %v", err)
		}
		t.Log("the only voter leaves, and hands the CA key over before")
		if err := n1.Parts().Member.Leave(n1.ID()); err != nil {
			t.Fatal(err)
		}
		if err := n1.Wait(); err != nil {
			t.Error(err)
		}
		_ = c.Close(n1)
		holdsNothing(c, "n1")
		c.Until("n2 holds the CA key", func() error {
			if !n2.Parts().Dir.HasSecret(datadir.CAKey) {
				return fmt.Errorf("%d voters", testcluster.VotersAt(n2))
			}
			return nil
		})
	})
}
