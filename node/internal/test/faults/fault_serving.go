package faults

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/pgrig"
)

// servingFaults are those that clients must get through while the fault still lasts. They use leases of
// the default length, because the mesh's time-outs do not shrink with a lease.
func servingFaults() []Fault {
	all := slices.Concat(linkFaults(), []Fault{
		{Name: "SIGSTOP the only node, 1.5 × lease", Do: onlyNodePauses, Options: Options{Nodes: 1}},
		{
			Name: "clean sessions while PostgreSQL is down", Do: databaseIsDown, Bound: resumed, Heal: awaitNoTrouble,
			Options: Options{prepare: (*Cluster).addDatabase}, Skip: pgrig.Missing,
		},
	})
	for i := range all {
		f := &all[i]
		f.Name, f.Options.MQTT, f.Options.Timings = "still served: "+f.Name, true, CalmTimings()
		f.Load = LoadOptions{MQTT: true, Writers: 1, Clients: 4, Pause: 100 * time.Millisecond}
	}
	return all
}

// linkFaults cut one link for more than three leases.
func linkFaults() []Fault {
	followers := func(t testing.TB, c *Cluster) (a, b *Node) {
		others := c.Others(c.Leader(t))
		return others[0], others[1]
	}
	with := func(who func(*Cluster, testing.TB) *Node) func(testing.TB, *Cluster) (a, b *Node) {
		return func(t testing.TB, c *Cluster) (a, b *Node) {
			n := who(c, t)
			return n, c.Others(n)[0]
		}
	}
	return []Fault{
		linkFault("the link between two followers is cut", followers, true),
		linkFault("the link between two followers is cut one way", followers, false),
		linkFault("a node's link to the leader is cut", with((*Cluster).Leader), true),
		linkFault("the link from the writer to a node is cut", with((*Cluster).namedWriter), false),
	}
}

func linkFault(name string, ends func(testing.TB, *Cluster) (from, to *Node), bothWays bool) Fault {
	return Fault{
		Name: name,
		Do: func(t testing.TB, c *Cluster) time.Duration {
			from, to := ends(t, c)
			defer c.Net.Heal()
			c.Net.Set(from.Index, to.Index, Path{Cut: true})
			if bothWays {
				c.Net.CutBetween(from.Index, to.Index)
			}
			c.Wait(3 * c.Timings.Lease)
			report(t, checkServing(c.visit(true)))
			c.awaitLinkNamed(t, from, to, true)
			return Now()
		},
		Heal: func(t testing.TB, c *Cluster) {
			for i, n := range c.Nodes {
				c.awaitLinkNamed(t, n, c.Nodes[(i+1)%len(c.Nodes)], false)
			}
		},
	}
}

// namedWriter is Writer by the admin API, which a simulation has too.
func (c *Cluster) namedWriter(t testing.TB) *Node {
	t.Helper()
	i := -1
	c.Await(t, "a writer", startWait, func(ctx context.Context) error {
		status, err := c.running(t).admin.StoreStatus(ctx)
		if i = slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.Name == status.Writer }); i < 0 {
			return fmt.Errorf("no node writes (%v)", err)
		}
		return nil
	})
	return c.Nodes[i]
}

func report(t testing.TB, wrong []string) {
	t.Helper()
	for _, v := range violations("serving", wrong) {
		t.Errorf("violation: %s", v)
	}
}

// awaitLinkNamed waits until the health names the link between two nodes, or no longer does.
func (c *Cluster) awaitLinkNamed(t testing.TB, a, b *Node, want bool) {
	t.Helper()
	c.Await(t, "the health to follow the link", recoverWait, func(ctx context.Context) error {
		s, err := a.admin.ClusterStatus(ctx)
		names := func(from, to *Node) bool {
			return strings.Contains(strings.Join(s.Problems, "\n"), "from node "+from.Name+" to node "+to.Name+" ")
		}
		if err == nil && (names(a, b) || names(b, a)) != want {
			err = fmt.Errorf("the problems are %q", s.Problems)
		}
		return err
	})
}

func databaseIsDown(t testing.TB, c *Cluster) time.Duration {
	c.db.primary.Stop()
	c.Wait(c.Timings.Lease)
	report(t, checkServing(c.visit(false)))
	c.db.primary.Run()
	return Now()
}

// visitWait limits what a visitor waits for. A node that stalls does so until the fault ends.
const visitWait = 10 * time.Second

// visit connects a clean MQTT client to each node that says it is ready. Each subscribes, and publishes
// to all. With store, the message passes the store and is acknowledged.
func (c *Cluster) visit(store bool) []*visit {
	ctx, cancel := context.WithTimeout(context.Background(), visitWait)
	defer cancel()
	var all []*visit
	var visitors []*thing
	for _, n := range c.Nodes {
		if r, err := n.admin.Ready(ctx); err != nil || !r.Ready {
			continue
		}
		v := &visit{Node: n.Name}
		client := &thing{
			hello:    packet.Connect{Version: packet.V5, ClientID: "newcomer-" + n.Name, CleanStart: true},
			deliver:  func(p *packet.Publish) { v.Heard = append(v.Heard, strings.TrimPrefix(p.Topic, "newcomer/")) },
			answered: func(_ *packet.Publish, why packet.Reason) { v.Unanswered = why.Failed() },
		}
		defer client.drop()
		_, err := client.connect(ctx, c, n)
		v.Subscribed = err == nil && client.subscribe("newcomer/+")
		if all = append(all, v); v.Subscribed {
			v.Unanswered, visitors = store, append(visitors, client)
		}
	}
	for _, client := range visitors {
		p := packet.Publish{Topic: "newcomer/" + strings.TrimPrefix(client.hello.ClientID, "newcomer-")}
		if store {
			p.QoS, p.Retain = 1, true // without a payload, nothing stays
			client.publish(p)
		} else {
			client.send(&p)
		}
	}
	connected := func(client *thing) bool { return client.conn != nil }
	for len(checkServing(all)) > 0 && ctx.Err() == nil && slices.ContainsFunc(visitors, connected) {
		for _, client := range visitors {
			client.serve(10 * time.Millisecond)
		}
	}
	return all
}

// onlyNodePauses has a device with a will, whose keep-alive runs out during the pause.
func onlyNodePauses(t testing.TB, c *Cluster) time.Duration {
	n, wills := c.Nodes[0], 0
	watcher := &thing{
		hello:   packet.Connect{Version: packet.V5, ClientID: "watcher", CleanStart: true},
		deliver: func(*packet.Publish) { wills++ },
	}
	plug := &thing{hello: packet.Connect{
		Version: packet.V5, ClientID: "plug", CleanStart: true, KeepAlive: 3, Will: &packet.Will{Topic: "unplugged"},
	}}
	for _, client := range []*thing{watcher, plug} {
		if _, err := client.connect(t.Context(), c, n); err != nil {
			t.Fatal(err)
		}
		defer client.drop()
	}
	if !watcher.subscribe("unplugged") {
		t.Fatal("no SUBACK")
	}
	paused(1.5)(n, t)
	resumed := Now()
	watcher.heard, plug.heard = time.Now(), time.Now()
	for Now()-resumed < c.Timings.Lease && watcher.serve(10*time.Millisecond) && plug.serve(10*time.Millisecond) {
	}
	if watcher.conn == nil || plug.conn == nil || wills > 0 {
		report(t, []string{fmt.Sprintf("the node has closed a connection after its own pause, or sent a will (%d)", wills)})
	} else {
		plug.send(&packet.Disconnect{})
	}
	return resumed
}
