package membertest

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/cluster/discover"
	"imroute/node/internal/test/kit/testcluster"
)

// TestRestartWithNewSecret: a member announces itself with the new secret even if no seeker asks
// for it, and admits a node that has it.
func TestRestartWithNewSecret(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		const secret = "another horse battery"
		lan := &lanInMemory{}
		c.Stop(c.StartNode(discovering(c, "n1", lan)))
		again := discovering(c, "n1", lan)
		again.Discover.Secret = secret
		n1 := c.StartNode(again)

		key, err := discover.NewKey(again.Discover.Cluster, secret)
		if err != nil {
			t.Fatal(err)
		}
		conn, _ := lan.open("other")(discover.LANConfig{})
		other := discover.Open(discover.Config{Key: key, Node: 1, Name: "other", Host: emptyHost{}, Conn: mute{conn}})
		defer other.Close()
		other.Become(n1.Parts().Secrets.Identity().Cluster, [32]byte{}, "192.0.2.1:7900")
		c.Until("n1 announces the new secret", func() error {
			if len(other.Members()) == 0 {
				return fmt.Errorf("rejected: %v", other.Rejected())
			}
			return nil
		})

		joiner := expecting(c, 2, "n2", lan)
		joiner.Discover.Secret = secret
		if n2 := c.StartNode(joiner); n2.ClusterID() != n1.ClusterID() {
			t.Errorf("n2 is in cluster %s, n1 in %s", n2.ClusterID(), n1.ClusterID())
		}
	})
}

// mute receives announcements and sends none.
type mute struct{ discover.Conn }

func (mute) Send([]byte) error { return nil }

// emptyHost is that of an agent which never seeks.
type emptyHost struct{ discover.AnnouncedNode }

func (emptyHost) IsMember(wire.NodeID, string) bool { return true }
func (emptyHost) Summary() discover.Summary         { return discover.Summary{} }
func (emptyHost) NewestKey() *discover.Key          { return nil }
