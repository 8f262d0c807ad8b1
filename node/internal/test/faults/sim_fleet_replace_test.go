package faults

import (
	"context"
	"slices"
	"time"

	"imroute/node/admin"
)

// replacements are the events of TestFleet in which a cloud replaces machines, or one keeps failing.
type replacements struct {
	*fleet
	s *simulation

	filled string // the cluster that has the ballast
}

// A copy of the ballast over a slow line takes longer than a node may take to stop.
const (
	fleetBallast = 12 // messages of ballastSize
	slowLine     = fleetBallast * ballastSize / 30
)

func (r *replacements) event() (kind string) {
	switch r.random.IntN(4) {
	case 0:
		return r.refresh(1 + 2*r.random.IntN(2))
	case 1, 2:
		return r.crashLoop()
	}
	return r.reuseAddress()
}

// refresh replaces the oldest machines as soon as the new ones pass the check for rollouts.
func (r *replacements) refresh(surge int) string {
	up := r.running()
	if len(up) < fewest || len(up)+surge > r.most {
		return ""
	}
	if cluster := r.status().ClusterID; r.filled != cluster {
		r.filled = cluster
		b := &ballast{c: r.c}
		for range fleetBallast {
			b.store(r.t, up[0].admin, ballastSize)
		}
	}
	fresh := r.pick(r.stopped(), surge)
	r.setLines(fresh, Path{BulkRate: slowLine})
	defer r.setLines(fresh, Path{})
	r.start("add behind a slow line", fresh, false)
	began := time.Now()
	for _, n := range fresh {
		n.awaitRollout(r.t, 2*startWait)
	}
	r.t.Logf("%d new beside %d machines have passed the check for rollouts after %v", surge, len(up), time.Since(began).Round(time.Second))
	return r.end("refresh", up[:surge], r.machines.terminate)
}

// setLines changes all paths that lead to the nodes.
func (r *replacements) setLines(to []*Node, p Path) {
	for _, n := range to {
		for from := range r.c.Nodes {
			r.s.net.Set(from, n.Index, p)
		}
	}
}

// crashLoop kills and starts a voter until another node has its vote. It is never down for long enough to be lost.
func (r *replacements) crashLoop() string {
	up := r.running()
	if s := r.status(); s.Health != admin.HealthOK || s.MayFail == 0 || int(s.Voters) >= len(up) {
		return ""
	}
	victim := r.pick(slices.DeleteFunc(up, func(n *Node) bool { return !r.votes(n) }), 1)
	boot := time.Duration(r.random.IntN(3)) * r.c.Timings.Lease
	for crashes := 0; r.votes(victim[0]); crashes++ {
		if crashes == 12 {
			r.t.Fatalf("%s still votes after %d crashes", victim[0].Name, crashes)
		}
		r.end("crash", victim, r.machines.kill)
		r.c.Wait(boot)
		r.start("boot", victim, true)
		r.c.Wait(r.c.Timings.Lease)
	}
	return "crash loop"
}

func (r *replacements) votes(n *Node) (votes bool) {
	r.c.Await(r.t, "the list of nodes", startWait, func(ctx context.Context) error {
		members, err := r.running()[0].admin.Nodes(ctx)
		votes = slices.ContainsFunc(members, func(m admin.Node) bool { return m.Name == n.Name && m.Voter })
		return err
	})
	return votes
}

// reuseAddress restarts a member at another mesh address, and gives its former one to a new machine.
func (r *replacements) reuseAddress() string {
	up := r.running()
	if len(up) >= r.most || r.status().MayFail == 0 {
		return ""
	}
	moved, fresh := r.pick(up, 1), r.pick(r.stopped(), 1)
	r.end("kill before a new address", moved, r.machines.kill)
	a, b := r.s.nodes[moved[0].Index], r.s.nodes[fresh[0].Index]
	a.meshHost, b.meshHost = b.meshHost, a.meshHost
	r.start("return at a new address", moved, true)
	return r.start("reused address", fresh, false)
}
