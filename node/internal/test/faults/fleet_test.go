package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/node/admin"
)

// machines are simulated nodes or real processes. Each has the address, the name and the zone of a Cluster.Nodes.
// The methods act on several at the same moment, and return when they are ready, or have ended.
type machines interface {
	start(nodes []*Node, keepFolders bool)
	terminate(nodes []*Node) // SIGTERM with --leave-on-stop
	kill(nodes []*Node)
}

// fleet does to a cluster what an autoscaler and a cloud do, and never gives an operator's command.
type fleet struct {
	t        *testing.T
	c        *Cluster
	machines machines
	random   *rand.Rand
	note     func(format string, args ...any)
	most     int // running nodes

	replacements func() (kind string) // one event in six, like event; may be nil

	used   []*Node        // have run before, and may return with their folders
	counts map[string]int // of events

	mu sync.Mutex
	up []*Node // ready, and not about to end
}

// fewest is the number of nodes that keep running, except for the loss of a zone.
const fewest = 3

func removeAfter(ti Timings) time.Duration { return 8 * ti.Lease }

// run causes so many events under load, and waits until the cluster has cleared up. The first three nodes are running.
func (f *fleet) run(events int, load LoadOptions) *Workload {
	f.up, f.counts = slices.Clone(f.c.Nodes[:fewest]), map[string]int{}
	load.Lookers, load.Couriers = -1, 1
	w := f.c.Load(f.t, load)
	random := rand.New(rand.NewPCG(f.c.Seed, 1000))
	w.wg.Go(func() {
		for w.ctx.Err() == nil {
			up := f.running()
			client, asked := w.clients[random.IntN(len(w.clients))], up[random.IntN(len(up))]
			// A look-up that waits for a dead owner's confirmation must not delay the next, or it would count as an outage.
			w.wg.Go(func() { f.c.lookUp(w.ctx, client, asked) })
			w.rest(random, f.c.Timings.Election)
		}
	})
	for done := 0; done < events && !f.t.Failed(); {
		if kind := f.event(); kind != "" {
			f.counts[kind]++
			done++
			f.rest()
		}
	}
	if missing := fewest - len(f.running()); missing > 0 {
		f.start("add", f.pick(f.stopped(), missing), false)
	}
	f.await("health to be ok, with only the running nodes", func(s admin.ClusterStatus) bool {
		return s.Health == admin.HealthOK && int(s.NodesUp) == len(f.running()) && s.MayFail == s.Voters-s.Quorum &&
			(s.ZoneMayFail || !f.couldSurviveZone(s))
	})
	w.AwaitServed(f.t, f.c.history.now(), startWait)
	f.c.AwaitAgreement(f.t, startWait)
	f.t.Logf("events: %v", f.counts)
	return w
}

// couldSurviveZone tells whether the running nodes allow as many voters as s has, without a majority in one zone.
func (f *fleet) couldSurviveZone(s admin.ClusterStatus) bool {
	places := uint32(0)
	for _, z := range s.Zones {
		places += min(z.NodesUp, s.Voters-s.Quorum)
	}
	return places >= s.Voters
}

// event returns the kind of what it has done, or "" if the cluster does not allow what was drawn.
func (f *fleet) event() (kind string) {
	if f.replacements != nil && f.random.IntN(6) == 0 {
		return f.replacements()
	}
	if m, ok := f.machines.(*simMachines); ok && m.splitIsDue(f) {
		return m.splitDNS(f)
	}
	up, stopped := f.running(), f.stopped()
	room, spare := f.most-len(up), len(up)-fewest
	switch draw := f.random.IntN(100); {
	case draw < 25 && room > 0:
		return f.start("add", f.pick(stopped, 1+f.random.IntN(min(room, 3))), false)
	case draw >= 25 && draw < 45 && room > 0:
		old := slices.DeleteFunc(stopped, func(n *Node) bool { return !slices.Contains(f.used, n) })
		return f.start("return", f.pick(old, 1+f.random.IntN(min(room, 4))), true)
	case draw >= 45 && draw < 60 && spare > 0:
		return f.end("SIGTERM", f.pick(up, 1), f.machines.terminate)
	case draw >= 60 && draw < 72 && spare > 1:
		return f.end("SIGTERM to a group", f.pick(up, 2+f.random.IntN(spare-1)), f.machines.terminate)
	case draw >= 72 && draw < 90 && spare > 0:
		if most := min(int(f.status().MayFail), spare); most > 0 {
			return f.end("kill", f.pick(up, 1+f.random.IntN(most)), f.machines.kill)
		}
	case draw >= 90:
		// A promotion could come between health's answer and the loss, so the voters must be at rest.
		before := f.status()
		f.c.Wait(f.c.Timings.Lease / 2)
		if s := f.status(); s.ZoneMayFail && slices.Equal(s.Zones, before.Zones) {
			zone := zoneOf(f.pick(up, 1)[0])
			return f.end("zone loss", slices.DeleteFunc(up, func(n *Node) bool { return zoneOf(n) != zone }), f.machines.kill)
		}
	}
	return ""
}

// rest usually lets the next event meet a cluster that is still reacting, and sometimes lets dead nodes go.
func (f *fleet) rest() {
	longest := f.c.Timings.Lease
	if f.random.IntN(10) == 0 {
		longest = 2 * removeAfter(f.c.Timings)
	}
	f.c.Wait(time.Duration(f.random.Int64N(int64(longest))))
}

func (f *fleet) start(kind string, nodes []*Node, keepFolders bool) string {
	if len(nodes) == 0 {
		return ""
	}
	f.tell(kind, nodes)
	f.machines.start(nodes, keepFolders)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.up = append(f.up, nodes...)
	return kind
}

func (f *fleet) end(kind string, nodes []*Node, how func([]*Node)) string {
	f.tell(kind, nodes)
	f.mu.Lock()
	f.up = slices.DeleteFunc(f.up, func(n *Node) bool { return slices.Contains(nodes, n) })
	f.mu.Unlock()
	for _, n := range nodes {
		if !slices.Contains(f.used, n) {
			f.used = append(f.used, n)
		}
	}
	how(nodes)
	return kind
}

func (f *fleet) tell(kind string, nodes []*Node) {
	names := func(nodes []*Node) (list []string) {
		for _, n := range nodes {
			list = append(list, n.Name+zoneOf(n))
		}
		return list
	}
	f.note("%s: %v, with %v running", kind, names(nodes), names(f.running()))
}

func (f *fleet) running() []*Node {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.up)
}

func (f *fleet) stopped() []*Node {
	up := f.running()
	return slices.DeleteFunc(slices.Clone(f.c.Nodes), func(n *Node) bool { return slices.Contains(up, n) })
}

// pick returns at most count of the nodes.
func (f *fleet) pick(nodes []*Node, count int) []*Node {
	nodes = slices.Clone(nodes)
	f.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes[:min(count, len(nodes))]
}

// status waits for an election.
func (f *fleet) status() admin.ClusterStatus {
	return f.await("a quorum", func(s admin.ClusterStatus) bool {
		return s.Health == admin.HealthOK || s.Health == admin.HealthDegraded
	})
}

// await polls slowly, because health asks all nodes.
func (f *fleet) await(what string, holds func(admin.ClusterStatus) bool) (s admin.ClusterStatus) {
	f.t.Helper()
	f.c.Await(f.t, what, startWait, func(ctx context.Context) (err error) {
		if s, err = f.running()[0].admin.ClusterStatus(ctx); err == nil && !holds(s) {
			err = fmt.Errorf("%s, %d up, %d may fail, zones %+v: %s", s.Health, s.NodesUp, s.MayFail, s.Zones, strings.Join(s.Problems, "; "))
			f.c.Wait(f.c.Timings.Lease / 4)
		}
		return err
	})
	return s
}

// longestOutage returns the longest time without an answer to a linearizable look-up, and its end.
func longestOutage(lookups []Lookup) (longest, end time.Duration) {
	for i := 1; i < len(lookups); i++ {
		if gap := lookups[i].Return - lookups[i-1].Return; gap > longest {
			longest, end = gap, lookups[i].Return
		}
	}
	return longest, end
}
