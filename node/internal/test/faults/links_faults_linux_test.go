package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/mqtt/packet"
)

// pathFaults are those of names and links between nodes. Each ends with a test of health's claim.
func pathFaults() []Fault {
	o := Options{Timings: DefaultTimings(), Namespaces: true, MQTT: true}
	var dns nameServers
	named := o
	named.prepare = func(c *Cluster, t testing.TB) { dns = c.useNames(t) }
	withoutDNS := func(t *testing.T, c *Cluster) int {
		dns.silence()
		return rollToNewAddresses(t, c)
	}
	return []Fault{
		{Name: "links: a rolling restart to new addresses, with stale names", Options: named, Skip: needsSpaces, story: rollToNewAddresses},
		{Name: "links: a rolling restart to new addresses, with a dead name server", Options: named, Skip: needsSpaces, story: withoutDNS},
		{Name: "links: the MTU falls to 1,300", Options: o, Skip: needsSpaces, story: fallingMTU},
		{Name: "links: a node catches up at 6 Mbit/s", Options: o, Skip: needsLines, story: slowCatchUp},
		{Name: "links: a relay between two nodes may not fail", Options: o, Skip: needsSpaces, story: relayedPair},
		claimUnderLoad(),
	}
}

func mustDo(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rollToNewAddresses stops each node as soon as the one before is ready. The other two must serve meanwhile.
func rollToNewAddresses(t *testing.T, c *Cluster) (operations int) {
	operations = c.awaitExchanges(t)
	c.awaitMayFail(t)
	for _, n := range slices.Backward(c.Nodes) {
		n.Stop(t)
		operations += c.awaitExchanges(t)
		mustDo(t, c.Spaces.renumber(n))
		n.comeBack(t)
	}
	return operations + c.checkClaim(t, c.anyNode())
}

// fallingMTU narrows the bridge's ports, so the senders get no error.
func fallingMTU(t *testing.T, c *Cluster) (operations int) {
	for range 5 { // the connections discover their largest packets
		operations += c.awaitExchanges(t)
	}
	for _, n := range c.Nodes {
		// The bridge would forward a batch of packets without looking at their size.
		mustDo(t, c.Spaces.do(n, "ip", "link", "set", "eth0", "gso_max_segs", "1"))
		mustDo(t, command("ip", "link", "set", c.Spaces.outer(n), "mtu", "1300"))
	}
	operations += c.awaitExchanges(t)
	if !slices.ContainsFunc(c.Nodes, func(n *Node) bool { return strings.Contains(n.wholeLog(t), "makes no progress") }) {
		t.Error("no log names a stalled connection")
	}
	return operations + c.checkClaim(t, c.anyNode())
}

// slowCatchUp lets a node miss retained messages. Neither a full request of Raft nor a full page of the store
// passes its link within the respective time-out.
func slowCatchUp(t *testing.T, c *Cluster) (operations int) {
	const missed = 12
	operations = c.awaitExchanges(t)
	c.awaitMayFail(t)
	late := c.reader(t)
	other := c.Others(late)[0]
	late.Stop(t)
	for i := range missed {
		c.Await(t, "a retained message", recoverWait, func(ctx context.Context) error {
			return c.retain(ctx, other, fmt.Sprintf("camera/%d/%d", i%2, i), largeSize)
		})
	}
	limit := func(kbits int) {
		mustDo(t, command(strings.Fields("tc qdisc replace dev "+c.Spaces.outer(late)+" root "+bucket(kbits))...))
	}
	limit(500)
	late.Start(t)
	c.awaitNoneMayFail(t, other, "replica of the store lags behind")
	if r, err := late.admin.Ready(t.Context()); err == nil && r.Ready {
		t.Error("the node is ready before it has caught up")
	}
	c.Await(t, "store status to show the lag", recoverWait, func(ctx context.Context) error {
		s, err := other.admin.StoreStatus(ctx)
		if err == nil && s.Nodes[late.Index].Lag == 0 {
			err = fmt.Errorf("%+v", s)
		}
		return err
	})
	limit(6000)
	late.AwaitReady(t)
	c.Await(t, "retained messages over the slow link", recoverWait, func(context.Context) error {
		ctx, cancel := context.WithTimeout(t.Context(), claimWait)
		defer cancel()
		return c.receive(ctx, late, "camera/0/+", missed/2, func() error { return nil })
	})
	return operations + missed + c.checkClaim(t, c.Writer(t))
}

// relayedPair cuts the link between the followers, which leaves every copy up to date.
func relayedPair(t *testing.T, c *Cluster) (operations int) {
	operations = c.awaitExchanges(t)
	relay := c.Leader(t)
	pair := c.Others(relay)
	mustDo(t, errors.Join(c.Spaces.Cut(pair[0], pair[1]), c.Spaces.Cut(pair[1], pair[0])))
	c.awaitNoneMayFail(t, relay, "only through a third node")
	mustDo(t, c.Spaces.Heal())
	return operations + c.checkClaim(t, relay)
}

// claimUnderLoad leaves it to the workload to check that the cluster routes and stores, and loses nothing.
func claimUnderLoad() Fault {
	f := one("links: the writer cut off, and any node killed as soon as health allows it", func(c *Cluster, t testing.TB) *Node {
		c.Net.Isolate(c.Writer(t).Index)
		c.Wait(2 * c.Timings.Lease)
		c.Net.Heal()
		c.awaitMayFail(t)
		return c.anyNode()
	}, nil, fromStart((*Node).Kill), (*Node).comeBack)
	f.Load, f.once = storedLoad(), true
	return f
}

// anyNode returns the node that the seed selects.
func (c *Cluster) anyNode() *Node { return c.Nodes[c.Seed%uint64(len(c.Nodes))] }

// checkClaim kills a node as soon as health says that one may fail. The others must route and store.
func (c *Cluster) checkClaim(t *testing.T, victim *Node) (operations int) {
	t.Helper()
	c.awaitMayFail(t)
	victim.Kill(t)
	return c.awaitExchanges(t)
}

// awaitMayFail waits until any node claims that a node may fail.
func (c *Cluster) awaitMayFail(t testing.TB) {
	t.Helper()
	turn := 0
	c.Await(t, "health to allow a failure", recoverWait, func(ctx context.Context) error {
		turn++
		s, err := c.Nodes[turn%len(c.Nodes)].admin.ClusterStatus(ctx)
		if err == nil && s.MayFail == 0 {
			err = fmt.Errorf("%s: %q", s.Health, s.Problems)
		}
		return err
	})
}

// awaitNoneMayFail waits until all nodes are up, and health allows no failure and names a problem.
func (c *Cluster) awaitNoneMayFail(t testing.TB, at *Node, problem string) {
	t.Helper()
	c.Await(t, "health to report: "+problem, recoverWait, func(ctx context.Context) error {
		s, err := at.admin.ClusterStatus(ctx)
		named := s.Health == admin.HealthDegraded && strings.Contains(fmt.Sprint(s.Problems), problem)
		if err == nil && (!named || s.NodesDown > 0 || s.MayFail > 0) {
			err = fmt.Errorf("%d may fail: %q", s.MayFail, s.Problems)
		}
		return err
	})
}

// claimWait limits the time in which a cluster that should work must carry a message.
const claimWait = 45 * time.Second

// awaitExchanges waits until each running node has stored a message of many packets, and the next one has
// delivered it.
func (c *Cluster) awaitExchanges(t testing.TB) (operations int) {
	t.Helper()
	running := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return !n.Running() })
	for i, from := range running {
		to := running[(i+1)%len(running)]
		c.Await(t, "a message from "+from.Name+" to "+to.Name, claimWait, func(ctx context.Context) error {
			topic := unusedName()
			return c.receive(ctx, to, topic, 1, func() error { return c.retain(ctx, from, topic, 20_000) })
		})
	}
	return len(running)
}

func unusedName() string { return fmt.Sprintf("x%x", rand.Uint64()) }

// retain publishes a retained message, and waits until it is stored.
func (c *Cluster) retain(ctx context.Context, at *Node, topic string, size int) error {
	stored := false
	client := &thing{
		hello:    packet.Connect{Version: packet.V5, ClientID: unusedName(), CleanStart: true},
		answered: func(_ *packet.Publish, why packet.Reason) { stored = !why.Failed() },
	}
	if _, err := client.connect(ctx, c, at); err != nil {
		return err
	}
	defer client.drop()
	client.publish(packet.Publish{Topic: topic, QoS: 1, Retain: true, Payload: make([]byte, size)})
	return client.serveUntil(ctx, &stored)
}

// receive subscribes, calls send, and waits for a number of messages.
func (c *Cluster) receive(ctx context.Context, at *Node, filter string, count int, send func() error) error {
	complete := false
	client := &thing{
		hello: packet.Connect{Version: packet.V5, ClientID: unusedName(), CleanStart: true},
		deliver: func(*packet.Publish) {
			count--
			complete = count <= 0
		},
	}
	if _, err := client.connect(ctx, c, at); err != nil {
		return err
	}
	defer client.drop()
	if !client.subscribe(filter) {
		return errors.New("the subscription was not granted")
	}
	if err := send(); err != nil {
		return err
	}
	return client.serveUntil(ctx, &complete)
}
