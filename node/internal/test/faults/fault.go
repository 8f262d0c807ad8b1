package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// Fault is a fault or an operation on a cluster under load.
type Fault struct {
	Name string
	// Options configures the cluster for this fault.
	Options Options
	// Load configures the workload for this fault.
	Load LoadOptions
	// Skip returns the reason why this machine cannot run the fault, or "". Nil: every machine
	// can.
	Skip func() string
	// Orderly marks a planned operation: no node dies and no link fails, so no request may fail
	// (checkServed).
	Orderly bool
	// Do causes the fault and ends it. The recovery time counts from the returned time.
	Do func(t testing.TB, c *Cluster) (since time.Duration)
	// Heal repairs what Do left broken, after the recovery was measured. May be nil.
	Heal func(t testing.TB, c *Cluster)
	// Bound returns the promised time in which all clients are reached again. 0: no promise, but
	// the cluster must recover.
	Bound func(ti Timings) time.Duration

	once bool // a cluster can have this fault only once

	// story replaces Load and Do for a fault that brings its own clients and checks. It takes long, so
	// only the first round has it.
	story func(t *testing.T, c *Cluster) (operations int)
}

// failover returns the time that Raft usually needs for an election. That is the old leader's
// lease, a time-out of up to twice its length, and one split vote.
func (ti Timings) failover() time.Duration { return ti.Heartbeat + 4*ti.Election }

// served returns the promised recovery time for the clients of a node that dies (G8).
func served(ti Timings) time.Duration { return ti.Lease + 2*ti.Margin + time.Second }

// servedRestarted returns the promised recovery time if a supervisor restarts the node at once.
func servedRestarted(Timings) time.Duration { return time.Second }

func servedLeader(ti Timings) time.Duration { return served(ti) + ti.failover() }

// Faults returns all faults of the matrix.
func Faults() []Fault {
	all := slices.Concat(withLive(processFaults(), liveBroken), withLive(networkFaults(), liveBroken), withLive(memberFaults(), liveDrained),
		twoOfFive(), copyFaults(), programFaults(),
		storedFaults(), postgresFaults(), mqttFaults(), orderFaults(), servingFaults(), webhookFaults(), diskFaults(), spaceFaults())
	for i := range all {
		if all[i].Orderly {
			all[i].Options.Timings, all[i].Load.Timeout = CalmTimings(), 5*time.Second
		}
	}
	return all
}

// withLive adds live messages to many to the load of faults. The orderly ones get the given mode.
func withLive(faults []Fault, orderly liveMode) []Fault {
	for i, f := range faults {
		faults[i].Load.live = liveBroken
		if f.Orderly {
			faults[i].Load.live = orderly
		}
	}
	return faults
}

// processFaults end, restart or pause processes.
func processFaults() []Fault {
	return append([]Fault{
		one("kill -9 a follower", (*Cluster).Follower, served, fromStart((*Node).Kill), (*Node).comeBack),
		one("kill -9 the leader", (*Cluster).Leader, servedLeader, fromStart((*Node).Kill), (*Node).comeBack),
		one("kill -9 a follower, restarted at once", (*Cluster).Follower, servedRestarted, fromStart((*Node).Restart), nil),
		one("kill -9 the leader, restarted at once", (*Cluster).Leader, servedRestarted, fromStart((*Node).Restart), nil),
		orderly(one("stop a follower in order, start it again", (*Cluster).Follower, served, fromStart(stopAndStart), nil)),
		orderly(one("stop the leader in order, start it again", (*Cluster).Leader, servedLeader, fromStart(stopAndStart), nil)),
		{
			Name: "rolling restart", Orderly: true,
			Do: func(t testing.TB, c *Cluster) time.Duration {
				for _, n := range c.Nodes {
					n.Stop(t)
					n.comeBack(t)
				}
				return Now()
			},
		},
		{
			Name: "kill -9 all, start all",
			Do: func(t testing.TB, c *Cluster) time.Duration {
				for _, n := range c.Nodes {
					n.Kill(t)
				}
				for _, n := range c.Nodes {
					n.Start(t)
				}
				return Now()
			},
		},
		one("SIGSTOP a follower, 0.5 × lease", (*Cluster).Follower, nil, fromEnd(paused(0.5)), nil),
		one("SIGSTOP a follower, 1 × lease", (*Cluster).Follower, nil, fromEnd(paused(1)), nil),
		one("SIGSTOP a follower, 3 × lease", (*Cluster).Follower, nil, fromEnd(paused(3)), nil),
		one("SIGSTOP the leader, 0.5 × lease", (*Cluster).Leader, nil, fromEnd(paused(0.5)), nil),
		one("SIGSTOP the leader, 1 × lease", (*Cluster).Leader, nil, fromEnd(paused(1)), nil),
		one("SIGSTOP the leader, 3 × lease", (*Cluster).Leader, nil, fromEnd(paused(3)), nil),
	}, longPauses()...)
}

// longPauses last longer than any write to the disk may take. No node may end because of them.
func longPauses() (all []Fault) {
	for _, d := range []time.Duration{11 * time.Second, time.Minute} {
		for _, who := range []struct {
			name  string
			nodes func(*Cluster, testing.TB) []*Node
		}{
			{"a follower", func(c *Cluster, t testing.TB) []*Node { return []*Node{c.Follower(t)} }},
			{"the leader", func(c *Cluster, t testing.TB) []*Node { return []*Node{c.Leader(t)} }},
			{"all nodes", func(c *Cluster, _ testing.TB) []*Node { return c.Nodes }},
		} {
			all = append(all, Fault{Name: fmt.Sprintf("SIGSTOP %s, %v", who.name, d), Do: func(t testing.TB, c *Cluster) time.Duration {
				nodes := who.nodes(c, t)
				for _, n := range nodes {
					n.Pause(t)
				}
				c.Wait(d)
				for _, n := range nodes {
					n.Resume(t)
				}
				return Now()
			}})
		}
	}
	return all
}

// networkFaults are those of the network between nodes, caused by proxies.
func networkFaults() []Fault {
	return []Fault{
		network("a follower cut off", 1.5, func(t testing.TB, c *Cluster) { c.Net.Isolate(c.Follower(t).Index) }),
		network("the leader cut off", 1.5, func(t testing.TB, c *Cluster) { c.Net.Isolate(c.Leader(t).Index) }),
		network("a follower cut off for longer than every time-out", 6, func(t testing.TB, c *Cluster) { c.Net.Isolate(c.Follower(t).Index) }),
		network("the leader cut off for longer than every time-out", 6, func(t testing.TB, c *Cluster) { c.Net.Isolate(c.Leader(t).Index) }),
		network("a follower is not heard", 1.5, func(t testing.TB, c *Cluster) { c.Net.Mute(c.Follower(t).Index) }),
		network("the leader is not heard", 1.5, func(t testing.TB, c *Cluster) { c.Net.Mute(c.Leader(t).Index) }),
		network("a follower does not hear", 1.5, func(t testing.TB, c *Cluster) { c.Net.Deafen(c.Follower(t).Index) }),
		network("the leader does not hear", 1.5, func(t testing.TB, c *Cluster) { c.Net.Deafen(c.Leader(t).Index) }),
		network("followers cut off from each other", 1.5, func(t testing.TB, c *Cluster) {
			o := c.Others(c.Leader(t))
			c.Net.CutBetween(o[0].Index, o[1].Index)
		}),
		network("leader and a follower cut off from each other", 1.5, func(t testing.TB, c *Cluster) {
			l := c.Leader(t)
			c.Net.CutBetween(l.Index, c.Others(l)[0].Index)
		}),
		network("a ring: each hears one neighbour", 1.5, func(_ testing.TB, c *Cluster) { c.Net.Ring() }),
		network("everybody cut off from everybody", 1.5, func(_ testing.TB, c *Cluster) { c.Net.SetAll(Path{Cut: true}) }),
		network("1 % of packets lost", 1.5, func(_ testing.TB, c *Cluster) { c.Net.SetAll(Path{Loss: 0.01}) }),
		network("10 % of packets lost", 1.5, func(_ testing.TB, c *Cluster) { c.Net.SetAll(Path{Loss: 0.1}) }),
		network("50 % of packets lost", 1.5, func(_ testing.TB, c *Cluster) { c.Net.SetAll(Path{Loss: 0.5}) }),
		network("30 ms of delay", 1.5, func(_ testing.TB, c *Cluster) { c.Net.SetAll(Path{Delay: 30 * time.Millisecond}) }),
		network("packets overtake each other, up to 30 ms", 1.5, func(_ testing.TB, c *Cluster) { c.Net.SetAll(Path{Jitter: 30 * time.Millisecond}) }),
		network("a follower cut off, the leader killed and restarted", 1.5, func(t testing.TB, c *Cluster) {
			l := c.Leader(t)
			c.Net.Isolate(c.Others(l)[0].Index)
			l.Restart(t)
		}),
		network("a follower stopped while 10 % of packets are lost", 1, func(t testing.TB, c *Cluster) {
			c.Net.SetAll(Path{Loss: 0.1})
			paused(1)(c.Follower(t), t)
		}),
		network("a follower cut off while the other is stopped", 1, func(t testing.TB, c *Cluster) {
			o := c.Others(c.Leader(t))
			c.Net.Isolate(o[0].Index)
			paused(1.5)(o[1], t)
		}),
		network("the leader does not hear, a follower is killed and restarted", 1.5, func(t testing.TB, c *Cluster) {
			l := c.Leader(t)
			c.Net.Deafen(l.Index)
			c.Others(l)[0].Restart(t)
		}),
	}
}

// one returns a fault of one node. do returns the time at which the measured recovery starts.
// heal may be nil.
func one(name string, who func(*Cluster, testing.TB) *Node, bound func(Timings) time.Duration, do func(*Node, testing.TB) time.Duration, heal func(*Node, testing.TB)) Fault {
	var n *Node
	return Fault{
		Name: name, Bound: bound,
		Do: func(t testing.TB, c *Cluster) time.Duration {
			n = who(c, t)
			return do(n, t)
		},
		Heal: func(t testing.TB, _ *Cluster) {
			if heal != nil {
				heal(n, t)
			}
		},
	}
}

func orderly(f Fault) Fault {
	f.Orderly = true
	return f
}

// fromStart counts the recovery time from the start of do.
func fromStart(do func(*Node, testing.TB)) func(*Node, testing.TB) time.Duration {
	return func(n *Node, t testing.TB) time.Duration {
		since := Now()
		do(n, t)
		return since
	}
}

// fromEnd counts the recovery time from the end of do.
func fromEnd(do func(*Node, testing.TB)) func(*Node, testing.TB) time.Duration {
	return func(n *Node, t testing.TB) time.Duration {
		do(n, t)
		return Now()
	}
}

func stopAndStart(n *Node, t testing.TB) {
	n.Stop(t)
	n.Start(t)
}

func (n *Node) comeBack(t testing.TB) {
	t.Helper()
	n.Start(t)
	n.AwaitReady(t)
}

func paused(leases float64) func(*Node, testing.TB) {
	return func(n *Node, t testing.TB) {
		n.Pause(t)
		n.c.Wait(time.Duration(leases * float64(n.c.Timings.Lease)))
		n.Resume(t)
	}
}

// network returns a fault of the network that lasts for the given number of leases.
func network(name string, leases float64, do func(t testing.TB, c *Cluster)) Fault {
	return Fault{Name: name, Do: func(t testing.TB, c *Cluster) time.Duration {
		do(t, c)
		c.Wait(time.Duration(leases * float64(c.Timings.Lease)))
		c.Net.Heal()
		return Now()
	}}
}

// recoverWait limits the wait for a recovery, whatever the promised time is.
const recoverWait = 2 * time.Minute

// Inject causes f and waits until all clients are served again. Inject returns the recovery
// time, which the caller compares with f.Bound.
func (w *Workload) Inject(t testing.TB, f Fault) (recovery time.Duration) {
	t.Helper()
	if !w.o.Calm {
		w.c.AwaitSpread(t)
	}
	began := Now()
	since := f.Do(t, w.c)
	recovery = w.AwaitServed(t, since, recoverWait)
	if w.o.Writers > 0 {
		recovery = max(recovery, w.c.awaitStored(t, wire.Stored, since))
	}
	if w.things != nil {
		recovery = max(recovery, w.things.awaitServed(t, since))
	}
	if f.Heal != nil {
		f.Heal(t, w.c)
	}
	if f.Orderly {
		w.c.history.note(func(s *Snapshot, now time.Duration) { s.Orderly = append(s.Orderly, Span{began, now}) })
	}
	t.Logf("%s: served again after %v (began %v ago)", f.Name, recovery.Round(time.Millisecond), (Now() - began).Round(time.Millisecond))
	return recovery
}
