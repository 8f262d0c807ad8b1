package membertest

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/crypto/argon2"

	"imroute/mesh"
	"imroute/node"
	"imroute/node/datadir"
	"imroute/node/guest"
	"imroute/node/internal/cluster/discover"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

const bareSecret = "correct horse battery"

// keyOfBytes derives the key of the cluster "office" as release 0.10.0 does.
func keyOfBytes(c *testcluster.Cluster, secret string) *discover.Key {
	salt := sha256.Sum256([]byte("imroute discovery\x001\x00office"))
	file, err := json.Marshal(map[string]any{"version": 1, "cluster": "office", "key": argon2.IDKey([]byte(secret), salt[:], 3, 64<<10, 4, 32)})
	c.Must(err)
	key, err := discover.ParseKey(file)
	c.Must(err)
	return key
}

// savedSecrets is a cluster whose nodes and guests have one secret in different spellings.
type savedSecrets struct {
	*testcluster.Cluster
	t   *testing.T
	lan lanInMemory
}

func (s *savedSecrets) start(name, secret string) *node.Node {
	cfg := discovering(s.Cluster, name, &s.lan)
	cfg.Discover.Secret = secret
	return s.StartNode(cfg)
}

func (s *savedSecrets) admitsGuest(n *node.Node, secret string) {
	s.t.Helper()
	g, err := guest.Start(s.t.Context(), guest.Config{Join: []string{n.Addrs().Mesh}, Cluster: "office", Secret: secret, ListenPacket: s.ListenPacket}, nil)
	if err != nil {
		s.t.Fatalf("a guest with %q: %v", secret, err)
	}
	g.Close()
}

func (s *savedSecrets) hasStored(name string, want *discover.Key) {
	s.t.Helper()
	stored, err := os.ReadFile(filepath.Join(s.Dir(name), string(datadir.Discovery)))
	if err != nil || !bytes.Equal(stored, want.Marshal()) {
		s.t.Errorf("%s has stored another key: %v", name, err)
	}
}

func TestLineEndIsNoPartOfTheSecret(t *testing.T) {
	tier.CI(t, "derives several keys")
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &savedSecrets{Cluster: c, t: t}
		n1 := s.start("n1", bareSecret+"\n")
		if n2 := s.start("n2", "\uFEFF "+bareSecret+"\r\n"); n2.ClusterID() != n1.ClusterID() {
			t.Error("n2 has bootstrapped another cluster")
		}
		s.hasStored("n1", keyOfBytes(c, bareSecret))
		s.admitsGuest(n1, bareSecret+" \r\n")

		// A guest of 0.10.0 knows only the key of its bytes.
		former, err := mesh.DialGuest(t.Context(), n1.Addrs().Mesh, keyOfBytes(c, bareSecret+"\n").Guests(), c.ListenPacket,
			func(*mesh.Guest) mesh.GuestAnswers { return mesh.GuestAnswers{Signal: func([]byte) {}} })
		c.Must(err)
		former.Close()
	})
}

// Go programs of 0.10.0 derived the key from the secret with its line end.
func TestClusterKeepsTheKeyOfItsLineEnd(t *testing.T) {
	tier.CI(t, "derives several keys")
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &savedSecrets{Cluster: c, t: t}
		key := keyOfBytes(c, bareSecret+"\n")
		conn, _ := s.lan.open("former")(discover.LANConfig{})
		former := discover.Open(discover.Config{Key: key, Node: math.MaxUint64, Name: "former", Host: emptyHost{}, Conn: conn, JoinOnly: true})
		n1 := s.start("n1", bareSecret+"\n")
		c.Must(former.Close())
		s.hasStored("n1", key)

		// imctl has removed the line end.
		n2 := s.start("n2", bareSecret)
		if n2.ClusterID() != n1.ClusterID() {
			t.Error("n2 has bootstrapped another cluster")
		}
		s.hasStored("n2", key)

		c.Stop(n2)
		c.Stop(s.start("n2", bareSecret+"\r\n"))
		s.hasStored("n2", key)

		// Without the secret, a node knows only the stored key, as one of 0.10.0 does.
		again := discovering(c, "n2", &s.lan)
		again.Discover.Cluster, again.Discover.Secret = "", ""
		s.admitsGuest(c.StartNode(again), bareSecret+"\n")
	})
}
