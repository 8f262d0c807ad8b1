package membertest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/test/kit/testcluster"
)

// registering is a session without a connection. It measures the cost of a login after the
// handshake.
type registering struct {
	ownership.Holder
	client wire.ClientID
	id     wire.SessionID
	epoch  atomic.Uint64
	fenced chan struct{}
}

func (s *registering) Client() wire.ClientID { return s.client }

func (s *registering) ID() wire.SessionID { return s.id }

func (s *registering) Open(e wire.Epoch) { s.epoch.Store(uint64(e)) }

func (s *registering) DeliverMulticast(*ownership.Multicast) wire.Code { return wire.NotOwner }

func (s *registering) Deliver(*wire.Forward, ownership.Receipt, *ownership.Cork) (wire.Code, string) {
	return wire.NotOwner, ""
}

func (s *registering) Fenced() <-chan struct{} { return s.fenced }

// called at most once, because nobody takes the id over
func (s *registering) Close(wire.Code, string) { close(s.fenced) }

// BenchmarkRegister measures logins after the handshake. Three nodes send batches. A majority
// writes and flushes each batch before the acknowledgement.
//
// Every login has a new client id, and the nodes take turns. In the end the table of another node
// must have every acknowledged registration under its epoch.
//
//	go test -run '^$' -bench Register -benchtime 5s ./node/internal/test/e2e/membertest
func BenchmarkRegister(b *testing.B) {
	for _, flying := range []int{4096, 256, 1} {
		b.Run(fmt.Sprintf("flying=%d", flying), func(b *testing.B) {
			benchmarkRegister(b, flying)
		})
	}
}

func benchmarkRegister(b *testing.B, flying int) {
	c, nodes := testcluster.ForBenchmark(b)
	run := wire.NewID()
	var next atomic.Int64
	type acknowledged struct {
		s    *registering
		took time.Duration
	}
	work := func(ctx context.Context, n *node.Node, until int64) (done []acknowledged, err error) {
		l := n.Parts().Owner.Current()
		if l == nil {
			return nil, fmt.Errorf("%s is not up", n.Name())
		}
		for i := next.Add(1); i <= until; i = next.Add(1) {
			s := &registering{
				client: wire.ClientID{ID: fmt.Sprintf("%08x-%011d", uint32(run), i)}, id: wire.SessionID{Instance: uint64(wire.NewID()), Attempt: 1}, fenced: make(chan struct{}),
			}
			start := time.Now()
			epoch, err := l.Hold(ctx, s, false, func(time.Duration) {})
			took := time.Since(start)
			if err != nil {
				return done, fmt.Errorf("%s at %s: %w", s.client, n.Name(), err)
			}
			if epoch == 0 || uint64(epoch) != s.epoch.Load() {
				return done, fmt.Errorf("%s at %s: epoch %d, opened with %d", s.client, n.Name(), epoch, s.epoch.Load())
			}
			done = append(done, acknowledged{s, took})
		}
		return done, nil
	}
	all := make([][]acknowledged, flying)
	var sharing sync.WaitGroup
	before := nodes[0].Parts().Table.Applied()
	b.ReportAllocs()
	b.ResetTimer()
	for w := range flying {
		sharing.Go(func() {
			done, err := work(c.Ctx, nodes[w%len(nodes)], int64(b.N))
			if all[w] = done; err != nil {
				b.Error(err)
			}
		})
	}
	sharing.Wait()
	b.StopTimer()
	var took []time.Duration
	index := uint64(0)
	for _, n := range nodes {
		index = max(index, n.Parts().Table.Applied())
	}
	ctx, cancel := context.WithTimeout(c.Ctx, patience)
	defer cancel()
	for _, n := range nodes {
		if err := n.Parts().Table.WaitApplied(ctx, index); err != nil {
			b.Fatalf("%s does not reach entry %d: %v", n.Name(), index, err)
		}
	}
	for w, done := range all {
		at, other := nodes[w%len(nodes)], nodes[(w+1)%len(nodes)]
		for _, a := range done {
			took = append(took, a.took)
			if r, ok := other.Parts().Table.Lookup(a.s.client); !ok || r.Node != at.ID() || uint64(r.Epoch) != a.s.epoch.Load() {
				b.Fatalf("%s was acknowledged by %s and is %+v (%v) at %s", a.s.client, at.Name(), r, ok, other.Name())
			}
		}
	}
	if len(took) != b.N {
		b.Fatalf("%d of %d were acknowledged", len(took), b.N)
	}
	slices.Sort(took)
	micros := func(q float64) float64 { return float64(took[int(q*float64(len(took)-1))].Nanoseconds()) / 1e3 }
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "registrations/s")
	b.ReportMetric(micros(.5), "p50-µs")
	b.ReportMetric(micros(.99), "p99-µs")
	b.ReportMetric(float64(b.N)/float64(index-before), "ops/entry")
}

func (*registering) Age() time.Duration { return 0 }
func (*registering) Role() wire.Role    { return wire.OfAnybody }

func (*registering) Describe(*wire.ProbeReply) {}
func (*registering) Abandoned() bool           { return false }
func (*registering) Relay() uint64             { return 0 }
func (*registering) LacksInstanceID() bool     { return false }
func (*registering) InBackground() bool        { return false }
func (*registering) HandsOver() bool           { return false }
func (*registering) CloseCode() wire.Code      { return wire.None }

func (*registering) LoginAge() (time.Duration, bool) { return 0, false }
func (*registering) LoginWait() time.Duration        { return time.Hour }
func (*registering) Wanted(time.Duration)            {}
func (*registering) HandOver(context.Context)        {}
