package api

import (
	"context"
	"math"
	"slices"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/api/assign"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// With Settings.AutoRebalance, the leader starts the rebalance that an operator would start. Three rules bring that to
// rest: it waits until the nodes have stopped changing, it ignores small differences, and after a rebalance that has
// not helped it waits longer each time. Some clients cannot move, and others return through a load balancer.

const (
	balanceTick = 2 * time.Second
	// Machines that were ordered together come up within balanceQuiet of each other. A rebalance before the last of
	// them would move some clients twice.
	balanceQuiet = 20 * time.Second

	balancePause    = time.Minute // after the first rebalance
	maxBalancePause = 6 * time.Hour

	// A node is in balance within a fifth of the mean, or within so many clients.
	balanceSlack = 2
	// Each second, a node moves a hundredth of the fullest node's clients, and at least so many. The nodes see each other's
	// moves a second late, so at a higher rate some would get too many, and have to pass them on.
	minBalanceRate = 2
)

// balancer decides when the next rebalance begins. It has no clock of its own.
type balancer struct {
	members   []raftfsm.Node // as last seen
	notBefore time.Duration
	pause     time.Duration // after the last rebalance; 0: the nodes were in balance since
	started   bool          // a rebalance of this balancer may still be running
}

// observe reports whether the members have changed, which makes the shares of a running rebalance wrong.
func (b *balancer) observe(now time.Duration, members []raftfsm.Node) (changed bool) {
	same := func(x, y raftfsm.Node) bool {
		return x.ID == y.ID && x.Incarnation == y.Incarnation && x.State == y.State
	}
	if slices.EqualFunc(b.members, members, same) {
		return false
	}
	b.members, b.notBefore, b.pause = members, now+balanceQuiet, 0
	return true
}

// rate returns the rate of the rebalance that is due, or 0.
func (b *balancer) rate(now time.Duration, takers []assign.Node) uint32 {
	if now < b.notBefore || len(takers) == 0 {
		return 0
	}
	total, least, most := 0, math.MaxInt, 0
	for _, n := range takers {
		total, least, most = total+n.Clients, min(least, n.Clients), max(most, n.Clients)
	}
	mean := float64(total) / float64(len(takers))
	if slack := max(mean/5, balanceSlack); float64(most) <= mean+slack && float64(least) >= mean-slack {
		b.pause = 0
		return 0
	}
	return uint32(max(most/100, minBalanceRate))
}

// began notes the start of a rebalance.
func (b *balancer) began(now time.Duration) {
	b.pause = min(max(2*b.pause, balancePause), maxBalancePause)
	b.notBefore, b.started = now+b.pause, true
}

// followMembers does what changes of the membership require of this part, until ctx ends.
func (s *Service) followMembers(ctx context.Context) {
	var b balancer
	for clock.Tick(ctx, balanceTick) {
		members := s.Table.Nodes()
		changed, on := b.observe(clock.Now(), members), s.Table.Settings().AutoRebalance
		if changed {
			s.probes.keepOnly(members)
		}
		if b.started && (changed || !on || !s.Store.IsLeader()) {
			b.started = false
			s.askRebalance(ctx, s.upNodes(), rebalanceCall{Target: endRebalance})
		}
		if on && s.Store.IsLeader() {
			s.autoRebalance(ctx, &b)
		}
	}
}

// allowsRebalance tells whether the cluster has no problem but stored messages that fail, and dead nodes, which may
// stay members for long. If the votes of those are missed, that is a further problem.
func allowsRebalance(st admin.ClusterStatus) bool {
	return st.Health == admin.HealthOK || st.Health == admin.HealthDegraded && len(st.Problems) == int(st.NodesDown+st.WorkProblems)
}

func (s *Service) autoRebalance(ctx context.Context, b *balancer) {
	ctx, cancel := context.WithTimeout(ctx, balanceQuiet)
	defer cancel()
	rate := b.rate(clock.Now(), s.anyTakers())
	if rate == 0 && !b.started {
		return
	}
	if running, err := s.Rebalance(ctx, 0); err != nil || running.Moving { // also an operator's
		return
	}
	if b.started = false; rate == 0 {
		return
	}
	if st, err := s.ClusterStatus(ctx); err != nil || !allowsRebalance(st) {
		b.notBefore = clock.Now() + balanceQuiet/2 // health asks all nodes
		return
	}
	b.began(clock.Now())
	if _, err := s.Rebalance(ctx, rate); err != nil {
		s.Log.Warn("cannot move clients to the nodes that have too few; trying again later", "err", err)
	}
}
