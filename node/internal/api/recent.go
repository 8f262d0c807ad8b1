package api

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/hour"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/gateway"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// The figures of the last hour. After each step a node copies what the next node has, so the
// samples travel round the cluster at the price of one call per node. For an answer it also fetches
// the latest samples from their own nodes.

type recent struct {
	source hour.Source
	book   hour.Book
	sent   atomic.Uint64 // messages through the API

	mu     sync.Mutex
	answer admin.Recent // serves all callers until the next step has ended
}

type recentCall struct {
	Marks   []hour.Mark `cbor:"1,keyasint,omitempty"`
	OwnOnly bool        `cbor:"2,keyasint,omitempty"`
}

type recentReply struct {
	Samples []hour.Sample `cbor:"1,keyasint,omitempty"`
}

const (
	maxSamples = 5000        // in one reply
	maxMarks   = 1000        // in one call; the other node repeats the samples of further sources
	settling   = time.Second // after the end of a step, until every node has its sample
)

// keepRecent adds a sample at the end of each step.
func (s *Service) keepRecent(ctx context.Context) {
	before := s.totals()
	for step := hour.StepAt(s.now()) + 1; clock.Sleep(ctx, min(hour.End(step).Sub(s.now()), hour.Step)); {
		now := s.totals()
		sample := now.since(before)
		sample.Source, sample.Step, sample.Clients = s.recent.source, step, uint32(s.Gateway.Count())
		s.recent.book.Add(step, sample)
		before = now
		if clock.Sleep(ctx, settling) {
			s.copyRecent(ctx, s.nextNode(), false)
		}
		step = hour.StepAt(s.now()) + 1
	}
}

// nextNode returns the node that follows this one in a ring of all that are up, if there is one.
func (s *Service) nextNode() []raftfsm.Node {
	nodes := s.upNodes()
	i := slices.IndexFunc(nodes, func(n raftfsm.Node) bool { return n.ID == s.Self })
	if i < 0 || len(nodes) == 1 {
		return nil
	}
	return []raftfsm.Node{nodes[(i+1)%len(nodes)]}
}

// copyRecent adds the samples of other nodes, and returns those nodes that did not answer.
func (s *Service) copyRecent(ctx context.Context, nodes []raftfsm.Node, ownOnly bool) (failed []admin.NodeError) {
	marks := s.recent.book.Marks()
	replies, errs := askAll[recentReply](ctx, s, nodes, wire.CallRecent, recentCall{marks[:min(len(marks), maxMarks)], ownOnly})
	for _, r := range replies {
		s.recent.book.Add(hour.StepAt(s.now()), r.Samples...)
	}
	return failures(nodes, errs)
}

func (s *Service) recentHere(_ context.Context, _ wire.NodeID, q *recentCall) (*recentReply, error) {
	var only hour.Source
	if q.OwnOnly {
		only = s.recent.source
	}
	return &recentReply{s.recent.book.Missing(q.Marks, only, maxSamples)}, nil
}

// Recent returns the figures of the last hour. It works without a quorum.
func (s *Service) Recent(ctx context.Context) (admin.Recent, error) {
	if err := s.gone(); err != nil {
		return admin.Recent{}, err
	}
	last := hour.StepAt(s.now().Add(-settling))
	s.recent.mu.Lock()
	out := s.recent.answer
	s.recent.mu.Unlock()
	if out.At.Equal(hour.End(last)) {
		return out, nil
	}
	out = admin.Recent{At: hour.End(last), StepSeconds: uint32(hour.Step / time.Second)}
	s.copyRecent(ctx, s.nextNode(), false) // this node may have just started
	others := slices.DeleteFunc(s.upNodes(), func(n raftfsm.Node) bool { return n.ID == s.Self })
	out.Errors = s.copyRecent(ctx, others, true)
	bounds := new(raftgroup.Durations).Read().Bounds
	for _, sum := range s.recent.book.Sums(last) {
		out.Steps = append(out.Steps, admin.RecentStep{
			At: hour.End(sum.Step), Clients: sum.Clients, Messages: sum.Messages, Failures: sum.Failures,
			P50US: quantileUS(bounds, sum.Took, 0.5), P99US: quantileUS(bounds, sum.Took, 0.99),
		})
	}
	if err := context.Cause(ctx); err != nil { // nodes may be missing because the caller is gone
		return out, err
	}
	s.recent.mu.Lock()
	defer s.recent.mu.Unlock()
	s.recent.answer = out
	return out, nil
}

// quantileUS estimates a quantile in microseconds as Prometheus does: the durations in a bucket
// are taken to be spread evenly.
func quantileUS(bounds []time.Duration, counts []uint32, q float64) uint32 {
	rank := 0.0
	for _, n := range counts {
		rank += q * float64(n)
	}
	var lower time.Duration
	for i, n := range counts {
		upper := bounds[min(i, len(bounds)-1)]
		if n > 0 && rank <= float64(n) {
			return uint32((lower + time.Duration(float64(upper-lower)*rank/float64(n))).Microseconds())
		}
		rank, lower = rank-float64(n), upper
	}
	return 0
}

// totals are the counts of this node since its start.
type totals struct {
	messages, failures uint64
	took               []uint64 // by bucket
}

// refusedByGateway are the reasons for which a message does not reach the router.
var refusedByGateway = []gateway.Drop{
	gateway.DropTooLarge, gateway.DropNoRoom, gateway.DropMalformed,
	gateway.DropClientRate, gateway.DropClientBytes, gateway.DropTenantRate, gateway.DropTenantBytes,
}

func (s *Service) totals() totals {
	gw, routed := s.Gateway.Stats(), s.Router.Stats()
	t := totals{messages: gw.MessagesIn.Load() + s.recent.sent.Load(), failures: routed.NotStored.Load()}
	drops := gw.Drops()
	for _, why := range refusedByGateway {
		t.failures += drops[why]
	}
	for i := range routed.Outcomes {
		switch wire.Code(i) {
		case wire.Delivered, wire.Offline, wire.Accepted, wire.OK:
		default:
			t.failures += routed.Outcomes[i].Load()
		}
	}
	t.took = routed.Took[wire.Delivered].Read().Counts
	for i, n := range routed.Stored.Read().Counts {
		t.took[i] += n
	}
	return t
}

func (t totals) since(before totals) hour.Sample {
	s := hour.Sample{Messages: uint32(t.messages - before.messages), Failures: uint32(t.failures - before.failures)}
	for i := range t.took {
		if n := t.took[i] - before.took[i]; n > 0 { // most buckets at the end are empty
			s.Took = append(s.Took, make([]uint32, i-len(s.Took))...)
			s.Took = append(s.Took, uint32(n))
		}
	}
	return s
}
