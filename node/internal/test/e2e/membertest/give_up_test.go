package membertest

import (
	"sync"
	"testing"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
)

// bothServe returns two clusters that have met, and each have data of their own. b has two nodes.
func bothServe(c *testcluster.Cluster) *meeting {
	m := newMeeting(c, 0)
	secondClusters["split DNS"](m)
	m.ban(&m.a)
	m.store(&m.b)
	c.Net.Paths.Heal()
	m.expectBothServe()
	return m
}

func TestOverlappingCommandsStopOneClusterAtMost(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	for _, delay := range []time.Duration{0, 500 * time.Millisecond, time.Second} {
		t.Run(delay.String(), func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				m := bothServe(c)
				a, b := m.a.nodes[0].Parts().Member, m.b.nodes[0].Parts().Member
				var errA error
				var first sync.WaitGroup
				first.Go(func() { _, errA = a.GiveUp(c.Ctx, 0) })
				time.Sleep(delay)
				_, errB := b.GiveUp(c.Ctx, 0)
				first.Wait()
				if errA == nil && errB == nil {
					t.Fatal("both clusters were given up")
				}
				if errA != nil {
					mustKeepAt(c, m.a.nodes[0])
				}
				if errB != nil {
					mustKeepAt(c, m.b.nodes[0])
				}
			})
		})
	}
}

func TestNothingIsStoredAfterTheLastBackup(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		m := bothServe(c)
		prepare := func(s side) admin.GiveUpOffer {
			prepared, err := c.API(s.nodes[0]).PrepareGiveUp(c.Ctx)
			c.Must(err)
			time.Sleep(time.Minute) // a large store
			c.Backup(s.nodes[0])
			for _, n := range s.nodes {
				if keepAt(c, n) == nil {
					t.Fatalf("%s has stored a message that the backup lacks", n.Name())
				}
			}
			c.AwaitProblem(s.nodes[0], "stores nothing")
			return prepared
		}

		t.Log("after a cancellation, the backup is outdated")
		api := c.API(m.a.nodes[0])
		cancelled := prepare(m.a)
		_, err := api.ResumeCluster(c.Ctx)
		c.Must(err)
		mustKeepAt(c, m.a.nodes[0])
		if _, err := api.GiveUpCluster(c.Ctx, cancelled); testcluster.IsError(err, "the offer has ended") != nil {
			t.Fatalf("giving up: %v", err)
		}

		t.Log("a second command continues the first, and may end at another node")
		prepared := prepare(m.b)
		if again := prepare(m.b); again != prepared {
			t.Errorf("the offers are %v and %v", prepared, again)
		}
		_, err = c.API(m.b.nodes[1]).GiveUpCluster(c.Ctx, prepared)
		c.Must(err)
		m.expectOne(&m.a, &m.b)
	})
}
