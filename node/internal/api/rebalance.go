package api

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/assign"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/cluster"
	"imroute/node/internal/gateway"
	"imroute/node/internal/transport"
	"imroute/raftfsm"
)

const (
	moveTick = 100 * time.Millisecond // between two steps
	// a rebalance ends if no other node takes a client for this long
	moveTimeout = 10 * time.Second

	endRebalance = math.MaxUint32 // as the target of a call
)

// rebalance is the progress of this node in moving clients away.
//
// The target is fixed at the start, from figures of that moment. Later figures do not yet count
// clients that are about to arrive. A target that followed them would move too many clients.
type rebalance struct {
	wake chan struct{} // capacity 1

	mu     sync.Mutex
	rate   uint32 // guarded by mu: clients a second
	target int    // guarded by mu: clients that this node keeps; 0: no rebalance was started
	moved  int    // guarded by mu: since the last start
	moving bool   // guarded by mu
	ended  bool   // guarded by mu: no further client is asked to move
}

// Rebalance computes each node's share and starts moving clients. Rate 0 only reports.
// Each node moves at most rate clients per second, and a second call continues with its own rate.
func (s *Service) Rebalance(ctx context.Context, rate uint32) (admin.Rebalance, error) {
	check := s.caughtUp
	if rate > 0 { // without a quorum, the operator learns this at once
		check = func() error { return s.Quorum.Refresh(ctx) }
	}
	if err := check(); err != nil {
		return admin.Rebalance{}, err
	}
	nodes := s.upNodes()
	out := s.askRebalance(ctx, nodes, rebalanceCall{})
	if rate == 0 {
		return out, nil
	}
	takers := s.anyTakers()
	var share []assign.Node
	target := uint32(0)
	for i, one := range out.Nodes {
		takes := slices.ContainsFunc(takers, func(v assign.Node) bool { return v.ID == nodes[i].ID })
		if takes && one.Error == "" {
			share = append(share, assign.Node{Clients: int(one.Clients)})
		}
		if one.Moving { // clients on their way count at no node, or at two
			target = max(target, one.Target)
		}
	}
	if len(share) == 0 {
		return out, admin.Errorf(admin.StatusUnavailable, "no node takes clients").
			WithHint("`imctl cluster health` shows what is wrong")
	}
	if target == 0 {
		target = uint32(assign.Share(share))
	}
	return s.askRebalance(ctx, nodes, rebalanceCall{Rate: rate, Target: target}), nil
}

// anyTakers returns the Takers of all transports, each once and ordered by id.
func (s *Service) anyTakers() (nodes []assign.Node) {
	for _, via := range transport.Names {
		nodes = append(nodes, s.Takers(via)...)
	}
	slices.SortFunc(nodes, func(a, b assign.Node) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(nodes, func(a, b assign.Node) bool { return a.ID == b.ID })
}

func (s *Service) askRebalance(ctx context.Context, nodes []raftfsm.Node, q rebalanceCall) admin.Rebalance {
	states, errs := askAll[admin.RebalanceNode](ctx, s, nodes, wire.CallRebalance, q)
	out := admin.Rebalance{Nodes: states}
	for i, err := range errs {
		if err != nil {
			states[i] = admin.RebalanceNode{Name: nodes[i].Name, Error: err.Error()}
		}
		out.Moving = out.Moving || states[i].Moving
	}
	return out
}

// rebalanceHere starts moving clients away from this node, or only reports the progress.
func (s *Service) rebalanceHere(_ context.Context, _ wire.NodeID, q *rebalanceCall) (*admin.RebalanceNode, error) {
	r := &s.rebalance
	r.mu.Lock()
	defer r.mu.Unlock()
	count := s.Gateway.Count()
	if q.Target == endRebalance {
		r.ended = r.moving
	} else if q.Rate > 0 && !s.Member.Draining() {
		r.ended = false
		r.target, r.rate = max(int(q.Target), 1), q.Rate
		if !r.moving {
			r.moved = 0
		}
		if !r.moving && count > r.target {
			r.moving = true
			s.Log.Info("rebalancing: clients are asked to move", "clients", count, "target", r.target, "rate", r.rate)
			work.Wake(r.wake)
		}
	}
	return &admin.RebalanceNode{
		Name: s.Name, Clients: uint32(count), Target: uint32(r.target), Moved: uint32(r.moved), Moving: r.moving,
	}, nil
}

// Run moves clients away from this node during each rebalance, and keeps the figures of the last
// hour, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	defer s.probes.calls.Wait() // they may outlast their look-ups by a moment
	var background work.Group
	defer background.Wait()
	background.Go(func() { s.keepRecent(ctx) })
	background.Go(func() { s.followMembers(ctx) })
	for {
		select {
		case <-s.rebalance.wake:
		case <-ctx.Done():
			return
		}
		s.moveClients(ctx)
	}
}

// mover is one run of moveClients.
type mover struct {
	service *Service
	target  int
	asked   map[*gateway.Session]bool // asked to move, and still here
	sent    []sentTo                  // oldest first
}

// sentTo is a client that was sent to a node whose figure may not count the client yet.
type sentTo struct {
	node  wire.NodeID
	until time.Duration
}

// moveClients asks sessions to move until no more than the target are left. The gateway closes a
// session that is still here after cluster.DrainGrace.
//
// A session stays in asked for as long as the gateway may count it. Otherwise it would look like one
// that has yet to be asked, and another client would move in its place.
func (s *Service) moveClients(ctx context.Context) {
	r := &s.rebalance
	m := &mover{service: s, asked: map[*gateway.Session]bool{}}
	credit, lastMove := 0.0, clock.Now()
	for {
		for session := range m.asked {
			if !s.Gateway.Has(session) {
				delete(m.asked, session)
			}
		}
		r.mu.Lock()
		m.target = r.target
		excess := s.Gateway.Count() - len(m.asked) - r.target
		if r.ended {
			excess = 0
		}
		stuck := excess > 0 && len(m.asked) == 0 && clock.Now()-lastMove > moveTimeout
		if s.Member.Draining() || excess <= 0 && len(m.asked) == 0 || stuck {
			r.moving = false
			if stuck {
				s.Log.Warn("rebalancing ended: the other nodes take no more clients", "clients", s.Gateway.Count(), "target", r.target)
			} else {
				s.Log.Info("rebalanced", "clients", s.Gateway.Count(), "moved", r.moved)
			}
			r.mu.Unlock()
			return
		}
		credit = min(credit+float64(r.rate)*moveTick.Seconds(), max(float64(r.rate), 1))
		r.mu.Unlock()
		if some := min(excess, int(credit)); some > 0 {
			if told := m.ask(some); told > 0 {
				credit -= float64(told)
				lastMove = clock.Now()
				r.mu.Lock()
				r.moved += told
				r.mu.Unlock()
			}
		}
		if !clock.Sleep(ctx, moveTick) {
			return
		}
	}
}

// ask asks some sessions to move, each to the node with the fewest clients. The message also names
// the other nodes, as alternatives. No session is sent to a node that has its share.
func (m *mover) ask(some int) (told int) {
	extra := map[wire.NodeID]int{}
	m.sent = slices.DeleteFunc(m.sent, func(v sentTo) bool { return clock.Now() >= v.until })
	for _, v := range m.sent {
		extra[v.node]++
	}
	places := map[string][]assign.Node{}
	for _, via := range transport.Names {
		nodes := m.service.Takers(via)
		if nodes = slices.DeleteFunc(nodes, func(v assign.Node) bool { return v.ID == m.service.Self }); len(nodes) > 0 {
			places[via] = nodes
		}
	}
	// A node's figure includes a client two renewals after the login. The login itself takes some
	// time, too.
	settled := clock.Now() + 2*m.service.Timings.Renew + time.Second
	m.service.Gateway.Sessions(func(s *gateway.Session) bool {
		if _, holder := s.Slots(); holder || m.asked[s] { // a holder would take all its slots along
			return true
		}
		nodes := places[s.Transport()]
		if len(nodes) == 0 {
			return len(places) > 0
		}
		slices.SortFunc(nodes, func(a, b assign.Node) int { return cmp.Compare(a.Clients+extra[a.ID], b.Clients+extra[b.ID]) })
		// every node with this transport has its share
		if nodes[0].Clients+extra[nodes[0].ID] >= m.target {
			delete(places, s.Transport())
			return len(places) > 0
		}
		var addrs []string
		for _, v := range nodes {
			addrs = append(addrs, v.Addr)
		}
		s.GoawayTo(wire.Draining, cluster.DrainGrace, addrs)
		m.asked[s] = true
		extra[nodes[0].ID]++
		m.sent = append(m.sent, sentTo{nodes[0].ID, settled})
		told++
		return told < some
	})
	return told
}
