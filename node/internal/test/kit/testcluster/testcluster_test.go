package testcluster

import (
	"fmt"
	"testing"
	"time"
)

func TestMain(m *testing.M) { Main(m) }

func TestStartAwaitsVotes(t *testing.T) {
	for size, want := range map[int]int{1: 1, 2: 1, 3: 3, 4: 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			Virtual(t, func(t *testing.T, c *Cluster) {
				c.Start(size)
				if status, err := c.Admin.ClusterStatus(c.Ctx); err != nil || int(status.Voters) != want {
					t.Errorf("%d voters (%v), want %d", status.Voters, err, want)
				}
			})
		})
	}
}

func TestKilledNodeRestarts(t *testing.T) {
	Simulated(t, func(t *testing.T, c *Cluster) {
		n1, n2, n3 := c.Three()
		c.Kill(n1)
		c.Leader(n2, n3)
		if again := c.StartNode(c.Config("n1")); again.ID() != n1.ID() {
			t.Errorf("n1 is back as %v, want %v", again.ID(), n1.ID())
		}
	})
}

func TestRestartWaitsForItsAddress(t *testing.T) {
	Virtual(t, func(t *testing.T, c *Cluster) {
		n := c.Found("n1")
		addrs := n.Addrs()
		c.Stop(n)
		former, err := c.ListenPacket(addrs.Mesh)
		c.Must(err)
		time.AfterFunc(time.Second, func() { _ = former.Close() })
		if again := c.StartNode(c.Again("n1", addrs)); again.Addrs().Mesh != addrs.Mesh {
			t.Errorf("n1 is back at %s, want %s", again.Addrs().Mesh, addrs.Mesh)
		}
	})
}

func TestFastTimingsAreValid(t *testing.T) {
	if err := Fast.Validate(); err != nil {
		t.Error(err)
	}
}
