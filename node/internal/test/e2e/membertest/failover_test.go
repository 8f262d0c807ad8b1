package membertest

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/system"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/seed"
)

// The bounds of "Failover time" in docs/reference/guarantees.md, with the default timings.
const (
	restartBound  = time.Second
	electionBound = 3 * time.Second
	followerBound = 5500 * time.Millisecond
	leaderBound   = 8 * time.Second
)

// outage is a cluster with a store, in which bob is at the first node that will die, and alice at one that stays.
type outage struct {
	*testcluster.Cluster
	victims []*node.Node
	refuge  *node.Node
	alice   *testcluster.User
}

// newOutage chooses as many victims as the cluster survives. The first one has the role.
func newOutage(c *testcluster.Cluster, size int, role string, changes ...func(*node.Config)) *outage {
	nodes := slices.Clone(c.Start(size, changes...))
	c.Dial("founder", nodes[0]).Stores(client.ToClient("nobody"), "the store exists")
	time.Sleep(10 * time.Second) // all copies get their votes
	writer := slices.IndexFunc(nodes, func(n *node.Node) bool { return n.Parts().Coordinator.Status().Writes })
	if writer < 0 {
		c.T.Fatal("no node writes")
	}
	place, leader := size-1, size-1
	if strings.Contains(role, "writer") {
		place = 0
	}
	if strings.Contains(role, "leader") {
		leader = 0
	}
	nodes[writer], nodes[place] = nodes[place], nodes[writer]
	if c.Leader(nodes...) != nodes[leader] {
		_, err := c.Admin.TransferLeadership(c.Ctx, nodes[leader].Name())
		c.Must(err)
	}
	o := &outage{Cluster: c, victims: nodes[:size/2], refuge: nodes[size/2]}
	o.alice = c.Dial("alice", o.refuge)
	c.RawLogin(nodes[0], "bob", 1, 1).Want(wire.TypeWelcome)
	time.Sleep(time.Second + time.Duration(seed.Of(c.T)%500)*time.Millisecond) // anywhere between two renewals
	return o
}

// silence returns the time at which the victims fall silent.
func (o *outage) silence() time.Time {
	for _, n := range o.victims {
		o.Net.Unplug(o.Host(n.Name()))
	}
	return time.Now()
}

// serves logs an id in, and delivers a message to it.
func (o *outage) serves(id string) {
	u := o.Dial(id, o.refuge)
	o.alice.Sends(id, "hello", wire.AckOwner, wire.Delivered, patience)
	u.Hears("hello")
}

func within(t *testing.T, what string, began time.Time, bound time.Duration) {
	t.Helper()
	took := time.Since(began)
	t.Logf("%s after %v, promised within %v", what, took, bound)
	if took > bound {
		t.Fail()
	}
}

func TestFailoverOfSilentNodes(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	for _, x := range []struct {
		size  int
		role  string
		bound time.Duration
	}{
		{3, "follower", followerBound},
		{3, "writer", followerBound},
		{3, "leader", leaderBound},
		{3, "leader and writer", leaderBound},
		{5, "follower", followerBound},
		{5, "leader", leaderBound},
	} {
		t.Run(fmt.Sprint(x.role, " of ", x.size), func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				c.Timings = node.Timings{}
				o := newOutage(c, x.size, x.role)
				began := o.silence()
				o.serves("carol")
				within(t, "a new client is served", began, electionBound)
				o.serves("bob")
				o.alice.Stores(client.ToClient("nobody"), "again")
				within(t, "the dead node's client is served", began, x.bound)
			})
		})
	}
}

func TestFailoverOfRestartedNodes(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	for _, role := range []string{"follower", "writer", "leader", "leader and writer"} {
		t.Run(role, func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				// Kill takes seconds, in which no election and no end of a lease may do the work.
				c.Timings = node.Timings{Heartbeat: 10 * time.Second, Election: 10 * time.Second, Lease: time.Minute, Quiet: time.Minute}
				o := newOutage(c, 3, role)
				victim := o.victims[0]
				c.Kill(victim)
				began := time.Now()
				_, err := c.Open(c.Again(victim.Name(), victim.Addrs()))
				c.Must(err)
				o.serves("bob")
				o.alice.Stores(client.ToClient("nobody"), "again")
				within(t, "its client is served", began, restartBound)
			})
		})
	}
}

// forEachRole runs a test with the default timings, and with the bound for a dead node of that role.
func forEachRole(t *testing.T, name string, test func(t *testing.T, c *testcluster.Cluster, role string, bound time.Duration)) {
	testcluster.NeedsVirtualTime(t)
	for role, bound := range map[string]time.Duration{"follower": followerBound, "leader and writer": leaderBound} {
		t.Run(name+"/"+role, func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				c.Timings = node.Timings{}
				test(t, c, role, bound)
			})
		})
	}
}

// An operator's command interrupts the clients of a node for no longer than its death would.
func TestFailoverAfterCommands(t *testing.T) {
	for name, command := range map[string]func(*outage, *node.Node){
		"stop": (*outage).Stop,
		"leave": func(o *outage, n *node.Node) {
			_, err := o.API(n).Leave(o.Ctx, n.Name())
			o.Must(err)
			o.AwaitLeft(n)
		},
		"remove": func(o *outage, n *node.Node) {
			o.Must(o.API(o.refuge).Remove(o.Ctx, n.Name(), true))
		},
		"transfer leadership": func(o *outage, n *node.Node) {
			_, err := o.API(n).TransferLeadership(o.Ctx, o.refuge.Name())
			o.Must(err)
		},
	} {
		forEachRole(t, name, func(t *testing.T, c *testcluster.Cluster, role string, bound time.Duration) {
			o := newOutage(c, 3, role)
			bob := c.Dial("bob", o.victims[0]) // an SDK, which moves when it is asked to
			began := time.Now()
			command(o, o.victims[0])
			o.alice.Sends("bob", "hello", wire.AckOwner, wire.Delivered, patience)
			bob.Hears("hello")
			o.alice.Stores(client.ToClient("nobody"), "again")
			within(t, "its client is served", began, bound)
		})
	}
}

// A node closes at the first write that fails or exceeds the disk's time-out. The bound counts from then.
func TestFailoverOfBrokenDisks(t *testing.T) {
	timeout := node.DefaultConfig().DiskTimeout
	for name, hangs := range map[string]time.Duration{"fails": 0, "hangs": time.Hour} {
		forEachRole(t, name, func(t *testing.T, c *testcluster.Cluster, role string, bound time.Duration) {
			var broken atomic.Value // the name of a node
			o := newOutage(c, 3, role, func(cfg *node.Config) {
				cfg.Host = &system.Host{BeforeWrite: func() error {
					if broken.Load() != cfg.Name {
						return nil
					}
					clock.Sleep(t.Context(), hangs)
					return syscall.EIO
				}}
			})
			victim, began := o.victims[0], time.Now()
			closed := make(chan struct{})
			go func() { // as imctl does
				defer close(closed)
				_ = victim.Wait()
				_ = c.Close(victim) // it may report its disk
			}()
			broken.Store(victim.Name())
			o.serves("carol") // a login is a write
			c.AwaitState(o.refuge, victim.ID(), raftfsm.Down)
			t.Cleanup(func() { <-closed }) // before its folder is deleted
			o.serves("bob")
			o.alice.Stores(client.ToClient("nobody"), "again")
			within(t, "its client is served", began, min(hangs, timeout)+bound)
		})
	}
}

// The measurement sees the lease: with two more seconds of it, the bound is missed.
func TestLongerLeaseMissesTheBound(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		c.Timings = node.Timings{Lease: node.DefaultConfig().Timings.Lease + 2*time.Second}
		o := newOutage(c, 3, "follower")
		began := o.silence()
		o.serves("bob")
		if took := time.Since(began); took <= followerBound {
			t.Errorf("served after %v", took)
		}
	})
}
