package api

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// A linearizable look-up has two steps: it asks the leader for the route, and then asks the route's owner whether it
// serves that route. To save a round trip, the look-up sends an early probe to the owner that this node's own table
// names, while it waits for the leader. Probes that wait for the same owner share one call.
//
// Invariant: an early probe counts only if it was sent after the look-up started, is about exactly the route that the
// leader names, and has confirmed that route within earlyProbeLifetime. In every other case, the look-up asks the owner
// again in a call of its own. So the answer is never decided by a stale table, a login in progress, a failed call, or
// an owner that answers only the first probe of a call. Of the second that the owner has to answer, a useless early
// probe costs at most earlyProbeLifetime.

const (
	// earlyProbeLifetime keeps a look-up that has waited, for example for an election, from reporting an old answer.
	// Between nodes with a longer round trip, early probes gain nothing.
	earlyProbeLifetime = 100 * time.Millisecond
	probesPerCall      = 64
	probesWaiting      = 1024 // for one owner
)

// probeCall is a wire.CallProbe.
type probeCall struct {
	wire.ProbeRequest
	Others []wire.ProbeRequest `cbor:"4,keyasint,omitempty"`
}

func probeOf(r raftfsm.Route) wire.ProbeRequest {
	return wire.ProbeRequest{Client: r.Client, Incarnation: r.Incarnation, Epoch: r.Epoch}
}

// probeAll answers a probeCall.
func (s *Service) probeAll(_ context.Context, _ wire.NodeID, q *probeCall) (*probeReply, error) {
	reply := s.probe(q.ProbeRequest)
	for _, other := range q.Others {
		reply.Others = append(reply.Others, s.probe(other))
	}
	return reply, nil
}

// earlyProbe is the probe of one look-up.
type earlyProbe struct {
	route   raftfsm.Route
	expires time.Time
	done    chan struct{}

	// Set before done is closed.
	reply    *probeReply // nil: the owner has not answered
	answered time.Time
}

// confirmation waits for the probe, and returns the reply and its age if it counts for the proven route. p may be nil.
func (p *earlyProbe) confirmation(ctx context.Context, proven raftfsm.Route) (*probeReply, time.Duration) {
	if p == nil || p.route != proven {
		return nil, 0
	}
	select {
	case <-p.done:
		if p.reply != nil && p.reply.Code == wire.OK && time.Now().Before(p.expires) {
			return p.reply, time.Since(p.answered)
		}
	case <-time.After(time.Until(p.expires)):
	case <-ctx.Done():
	}
	return nil, 0
}

// caller calls other nodes; *quorum.Client implements it.
type caller interface {
	Ask(ctx context.Context, to wire.NodeID, kind wire.CallKind, req, reply any) error
}

// sharedProbes has at most one call to each owner in flight. The zero value is ready for concurrent use.
type sharedProbes struct {
	calls work.Group

	mu      sync.Mutex
	byOwner map[wire.NodeID]*work.Queue[*earlyProbe]
}

// start adds a probe to the next call to the route's owner. It returns nil if too many wait, or the node is closing.
func (s *sharedProbes) start(nodes caller, route raftfsm.Route) *earlyProbe {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue := s.byOwner[route.Node]
	if queue == nil {
		queue = &work.Queue[*earlyProbe]{
			Group: &s.calls, Limit: probesWaiting, Batch: probesPerCall,
			Do: func(probes []*earlyProbe) { sendProbes(nodes, probes) },
		}
		if s.byOwner == nil {
			s.byOwner = map[wire.NodeID]*work.Queue[*earlyProbe]{}
		}
		s.byOwner[route.Node] = queue
	}
	p := &earlyProbe{route: route, expires: time.Now().Add(earlyProbeLifetime), done: make(chan struct{})}
	if queue.Add(p) != nil {
		return nil
	}
	return p
}

// keepOnly drops the queues of former members.
func (s *sharedProbes) keepOnly(members []raftfsm.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.byOwner, func(id wire.NodeID, _ *work.Queue[*earlyProbe]) bool {
		return !slices.ContainsFunc(members, func(n raftfsm.Node) bool { return n.ID == id })
	})
}

// sendProbes makes one call for probes of the same owner. The call belongs to no single look-up, and ends when
// the newest probe expires.
func sendProbes(nodes caller, probes []*earlyProbe) {
	ctx, cancel := context.WithDeadline(context.Background(), probes[len(probes)-1].expires)
	defer cancel()
	q := probeCall{ProbeRequest: probeOf(probes[0].route)}
	for _, p := range probes[1:] {
		q.Others = append(q.Others, probeOf(p.route))
	}
	var replies []*probeReply
	if first := new(probeReply); nodes.Ask(ctx, probes[0].route.Node, wire.CallProbe, q, first) == nil {
		replies = append([]*probeReply{first}, first.Others...)
	}
	now := time.Now()
	for i, p := range probes {
		if i < len(replies) {
			p.reply, p.answered = replies[i], now
		}
		close(p.done)
	}
}

// probeEarly returns nil unless this node's table names another node as the client's owner.
func (s *Service) probeEarly(client wire.ClientID) *earlyProbe {
	if route, ok := s.Table.Lookup(client); ok && route.Node != s.Self {
		return s.probes.start(s.Quorum, route)
	}
	return nil
}

// askOwner returns the owner's answer about a proven route, and how long ago it arrived. early may be nil.
func (s *Service) askOwner(ctx context.Context, route raftfsm.Route, early *earlyProbe) (*probeReply, time.Duration, error) {
	if route.Node == s.Self {
		return s.probe(probeOf(route)), 0, nil
	}
	deadline := time.Now().Add(time.Second)
	if reply, age := early.confirmation(ctx, route); reply != nil {
		return reply, age, nil
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	reply := new(probeReply)
	return reply, 0, s.Quorum.Ask(ctx, route.Node, wire.CallProbe, probeOf(route), reply)
}
