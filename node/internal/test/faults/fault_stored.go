package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// storedFaults are faults of nodes while messages are stored.
func storedFaults() (all []Fault) {
	for _, f := range []Fault{
		one("kill -9 the writer", (*Cluster).Writer, servedLeader, fromStart((*Node).Kill), (*Node).comeBack),
		one("kill -9 the writer, restarted at once", (*Cluster).Writer, servedLeader, fromStart((*Node).Restart), nil),
		one("kill -9 another node", (*Cluster).reader, servedLeader, fromStart((*Node).Kill), (*Node).comeBack),
		one("kill -9 another node, restarted at once", (*Cluster).reader, servedLeader, fromStart((*Node).Restart), nil),
		killed("kill -9 two nodes, start them", 2),
		killed("kill -9 all nodes, start them", 3),
		one("SIGSTOP the writer, 3 × lease", (*Cluster).Writer, nil, fromEnd(paused(3)), nil),
		one("SIGSTOP another node, 3 × lease", (*Cluster).reader, nil, fromEnd(paused(3)), nil),
		network("the writer cut off", 1.5, func(t testing.TB, c *Cluster) { c.Net.Isolate(c.Writer(t).Index) }),
		{
			// The connections to the writer outlive the cut here. Nobody may wait for their end.
			Name: "the writer cut off until another node writes", Options: Options{Timings: DefaultTimings()}, Bound: servedLeader,
			Do: func(t testing.TB, c *Cluster) time.Duration {
				c.Net.Isolate(c.Writer(t).Index)
				since := Now()
				c.awaitStored(t, wire.Stored, since)
				c.Net.Heal()
				return since
			},
		},
		network("the writer does not hear", 1.5, func(t testing.TB, c *Cluster) { c.Net.Deafen(c.Writer(t).Index) }),
		network("10 % of packets lost", 1.5, func(_ testing.TB, c *Cluster) { c.Net.SetAll(Path{Loss: 0.1}) }),
		one("the writer leaves and joins again", (*Cluster).Writer, servedLeader, fromStart((*Node).leave), (*Node).Rejoin),
		one("another node leaves and joins again", (*Cluster).reader, servedLeader, fromStart((*Node).leave), (*Node).Rejoin),
		one("the writer killed, wiped, joins under its old name", (*Cluster).Writer, servedLeader, fromStart((*Node).Kill), rejoinWiped),
		one("another node killed, wiped, joins under its old name", (*Cluster).reader, servedLeader, fromStart((*Node).Kill), rejoinWiped),
		farBehind("another node so far behind that it gets the files", 1),
		farBehind("another node killed again and again while it gets the files", 6),
		storeFull("the writer's disk has no room for more", (*Cluster).Writer),
		storeFull("another node's disk has no room for more", (*Cluster).reader),
		withOptions(diskFull("the writer's disk is full", (*Cluster).Writer, servedLeader), Options{DiskBytes: storeDisk}, needsDisks),
		slowDisk("the writer's disk is slow, until another node writes", (*Cluster).Writer),
		slowDisk("another node's disk is slow", (*Cluster).reader),
	} {
		f.Name = "messages are stored: " + f.Name
		f.Load = storedLoad()
		f.Load.Quotas = f.Options.DiskBytes == 0
		all = append(all, f)
	}
	return slices.Concat(all, damageFaults(), []Fault{powerCut()})
}

func storedLoad() LoadOptions {
	return LoadOptions{Writers: 3, Quotas: true, chat: true, Clients: 6, Pause: 60 * time.Millisecond}
}

// reader returns a node that does not write to the stored conversations.
func (c *Cluster) reader(t testing.TB) *Node {
	t.Helper()
	return c.Others(c.Writer(t))[0]
}

// killed kills the writer and other nodes at the same moment, and starts all of them again.
func killed(name string, nodes int) Fault {
	return Fault{Name: name, Do: func(t testing.TB, c *Cluster) time.Duration {
		writer := c.Writer(t)
		all := append([]*Node{writer}, c.Others(writer)...)[:nodes]
		for _, n := range all {
			n.Kill(t)
		}
		for _, n := range all {
			n.Start(t)
		}
		return Now()
	}}
}

// farBehind keeps a node down until the log that it needs is gone. Then the node starts. It is
// killed soon after all starts but the last.
func farBehind(name string, starts int) Fault {
	f := one(name, (*Cluster).reader, nil, fromEnd(func(n *Node, t testing.TB) {
		n.Kill(t)
		n.c.Others(n)[0].outgrowLog(t)
		before := len(n.c.history.stored())
		n.c.Await(t, "the log to be replaced", startWait, func(context.Context) error {
			if k := len(n.c.history.stored()) - before; k < 700 { // several of them share an entry
				return fmt.Errorf("%d messages so far", k)
			}
			return nil
		})
		from := len(n.wholeLog(t))
		for i := range starts {
			n.Start(t)
			if i < starts-1 {
				n.c.Wait(time.Duration(i+1) * 300 * time.Millisecond)
				n.Kill(t)
			}
		}
		// A kill may come between the installation of the files and its line in the log.
		n.c.Await(t, n.Name+" to get the files", startWait, func(context.Context) error {
			if !strings.Contains(n.wholeLog(t)[from:], "receiving the stored conversations from another member") {
				return errors.New("nothing in its log")
			}
			return nil
		})
		n.awaitCaughtUp(t)
	}), nil)
	f.Options.Args = []string{"--store-log", "32768"}
	return f
}

// awaitCaughtUp waits until the node's copy has the changes that the writer had at its first answer.
func (n *Node) awaitCaughtUp(t testing.TB) {
	t.Helper()
	var want uint64
	n.c.Await(t, n.Name+" to catch up", startWait, func(ctx context.Context) error {
		status, err := n.admin.StoreStatus(ctx)
		changes := map[string]uint64{}
		for _, member := range status.Nodes {
			changes[member.Name] = member.Changes
		}
		if want == 0 {
			want = changes[status.Writer]
		}
		if want == 0 || changes[n.Name] < want {
			return errors.Join(err, fmt.Errorf("want %d changes: %+v", want, status))
		}
		return nil
	})
}

// outgrowLog stores more than the log keeps for an absent node under farBehind. The messages compress
// well, so the store stays small.
func (n *Node) outgrowLog(t testing.TB) {
	t.Helper()
	m := admin.SendRequest{Kind: "user", To: "nobody", Keep: true, Payload: new(strings.Repeat("x", 100<<10))}
	for range 20 {
		n.c.Await(t, "a large message to be stored", recoverWait, func(ctx context.Context) error {
			n.c.changes.Add(1)
			r, err := n.admin.Send(ctx, m)
			if err == nil && r.Code != wire.Stored {
				err = errors.New(r.Result)
			}
			return err
		})
	}
}

// storeDisk is the size of a disk on which messages can be stored.
const storeDisk = 600 << 20

// storeFull leaves a node's disk less room than it needs to store messages. The node closes its copy,
// and the others keep storing. It goes on with its part in the routing table.
func storeFull(name string, who func(*Cluster, testing.TB) *Node) Fault {
	return withOptions(one(name, who, nil, fromEnd(func(n *Node, t testing.TB) {
		n.disk.fill(t, 100<<20)
		n.awaitLogged(t, "closes its replica of the stored conversations")
		n.c.awaitStored(t, wire.Stored, Now())
		n.disk.free(t)
	}), nil), Options{DiskBytes: storeDisk}, needsDisks)
}

// slowDisk makes every fsync of a node take longer, for some seconds. A writer must hand over.
func slowDisk(name string, who func(*Cluster, testing.TB) *Node) Fault {
	return withOptions(one(name, who, nil, fromEnd(func(n *Node, t testing.TB) {
		tracer := n.inject(t, "delay_enter=150000")
		n.c.Wait(n.c.Timings.Lease)
		n.c.Await(t, "another writer", startWait, func(context.Context) error {
			if n.c.Writer(t) == n {
				return errors.New("the node with the slow disk writes")
			}
			return nil
		})
		tracer.kill()
	}), nil), Options{}, needsTracer)
}
