package upgradetest

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/mesh/identity"
	"imroute/node/admin"
	"imroute/raftfsm"
	"imroute/testdata/kit/wait"
)

// expireCertificate gives a node a certificate that has expired, and returns it.
func (s *sample) expireCertificate(n admin.Node) string {
	cas, err := identity.LoadCAs([]byte(s.read("n1/identity/ca.crt")), []byte(s.read("n1/identity/ca.key")))
	check(s.t, err)
	key, err := identity.ParseKey([]byte(s.read(n.Name + "/identity/node.key")))
	check(s.t, err)
	expired, err := cas[0].IssueNode(n.ID, key.Public(), -time.Second)
	check(s.t, err)
	check(s.t, os.WriteFile(filepath.Join(s.dir, n.Name, "identity/node.crt"), expired, 0o600))
	return string(expired)
}

// The certificates in the samples expire 90 days after they were frozen. A voter renews its own,
// also with a CA of format 1, so the samples stay usable.
func TestFrozenFolderWithExpiredCertificate(t *testing.T) {
	t.Parallel()
	s := thaw(t, raftfsm.KeyFeatureLevel)
	expired := s.expireCertificate(s.Nodes[0])

	start(t, config(s.data())).with(s.oldCredentials()).accepts(s)
	wait.For(t, "a new certificate", func() error {
		if s.read("n1/identity/node.crt")+"\n" == expired {
			return errors.New("it is still the expired one")
		}
		return nil
	})
}
