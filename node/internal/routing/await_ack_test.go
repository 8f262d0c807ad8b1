package routing

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
	"imroute/testdata/kit/seed"
)

// sentTo returns a message that a node has.
func sentTo(t *inFlightTable, node wire.NodeID) *inFlight {
	all := t.all()
	return all[slices.IndexFunc(all, func(f *inFlight) bool { return f.sent && f.node == node })]
}

func inFlightUntil(t *inFlightTable, instance uint64, deadline time.Duration) *inFlight {
	if t.bytes.Add(inFlightCost) > t.limit {
		t.release(nil, 0)
		return nil
	}
	p := &inFlight{m: wire.Forward{Instance: instance, Counter: 1}, deadline: deadline}
	t.add(p)
	return p
}

func TestInFlightTable(t *testing.T) {
	ps := newInFlightTable(10 * inFlightCost)
	start := 1000 * wheelTick
	var all []*inFlight
	for i := range uint64(10) {
		all = append(all, inFlightUntil(ps, i, start+time.Duration(i)*wheelTick))
	}
	if inFlightUntil(ps, 11, start) != nil {
		t.Error("past the limit")
	}
	refs := map[uint64]bool{}
	for _, p := range all {
		if p.ref == 0 || refs[p.ref] || ps.get(p.ref) != p || p.m.Ref != p.ref {
			t.Errorf("ref %d", p.ref)
		}
		refs[p.ref] = true
	}
	p := all[3]
	upTo := func(inc wire.Incarnation) func(*inFlight) bool {
		return func(f *inFlight) bool { return f.inc <= inc }
	}
	if !ps.sending(p, 7, 2) || len(ps.doubtAll(7, upTo(1))) != 0 || len(ps.doubtAll(6, upTo(9))) != 0 {
		t.Error("sent to the wrong node")
	}
	ps.refused(p.ref, 6)
	if !p.sent {
		t.Error("a refusal by the wrong node counted")
	}
	if ps.refused(p.ref, 7); p.sent {
		t.Error("refused, but still marked as sent")
	}
	ps.sending(p, 7, 2)
	if got := ps.doubtAll(7, upTo(2)); len(got) != 1 || got[p] != 2 || !p.doubt {
		t.Errorf("sent to 7: %v", got)
	}
	if ps.take(p.ref) != p || ps.take(p.ref) != nil || ps.get(p.ref) != nil || ps.sending(p, 7, 2) {
		t.Error("taken twice")
	}
	if inFlightUntil(ps, 12, start+time.Hour) == nil {
		t.Error("a removed message does not free its memory")
	}
	if got := ps.expired(start-wheelTick, start-1); len(got) != 0 {
		t.Errorf("%d expired before their time", len(got))
	}
	if got := ps.expired(start-1, start+20*wheelTick); len(got) != 9 {
		t.Errorf("%d expired, want 9", len(got))
	}
	if len(ps.all()) != 1 || ps.count.Load() != 1 || ps.bytes.Load() != inFlightCost {
		t.Errorf("%d left, %d counted, %d bytes", len(ps.all()), ps.count.Load(), ps.bytes.Load())
	}
}

// A message ends at the first tick that is two slots after its deadline, and never before the
// deadline. If the message was added after its deadline, the two slots count from its arrival.
// Irregular ticks and the time of arrival change nothing.
func TestInFlightWheel(t *testing.T) {
	seed := seed.Of(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	ps := newInFlightTable(1 << 40)
	at := time.Duration(rng.Int64N(int64(time.Hour)))
	last := at
	added := map[*inFlight]time.Duration{}
	for range 3000 {
		for range rng.IntN(4) {
			// The longest time-outs go round the wheel several times. The shortest end before the
			// message is in the wheel.
			added[inFlightUntil(ps, rng.Uint64(), at-20*wheelTick+time.Duration(rng.Int64N(int64(3*wheelSlots*wheelTick))))] = at
		}
		at += time.Duration(rng.Int64N(int64(40 * wheelTick)))
		for _, p := range ps.expired(last, at) {
			if p.deadline > at {
				t.Fatalf("%v expired at %v", p.deadline, at)
			}
		}
		for _, p := range ps.all() {
			if due := max(p.deadline, added[p]) + 2*wheelTick; due < at {
				t.Fatalf("deadline %v, added at %v, was missed: ticks at %v and %v", p.deadline, added[p], last, at)
			}
		}
		last = at
	}
	at += 4 * wheelSlots * wheelTick
	ps.expired(last, at)
	if n := len(ps.all()); n != 0 || ps.bytes.Load() != 0 {
		t.Errorf("%d left, %d bytes", n, ps.bytes.Load())
	}
}

// The recipient's former session may have had the message, so the next one's refusal does not prove that it is missing.
func TestRefusalAfterMissingReceiptEndsAsUnknown(t *testing.T) {
	g := newRouterRig(t)
	alice := g.login("alice", 10)
	for _, refusal := range []wire.Code{wire.Unavailable, wire.Overloaded, wire.OutOfOrder, wire.Refused, wire.Forbidden, wire.TooLarge} {
		f := g.await(alice, alice.message(wire.ToClient, "bob", 1, wire.AckOwner), time.Minute)
		g.inFlight.doubted(f.ref)
		g.answered(0, wire.Status{Ref: f.ref, Code: refusal})
		alice.wants(t, "1 unknown")
	}
}

// A request that a former holder may have handled must not end as one that nobody has begun.
func TestRequestInDoubtEndsAsUnknown(t *testing.T) {
	g := newRouterRig(t)
	alice := g.login("alice", 10)
	request := func(counter uint64) *inFlight {
		m := alice.message(wire.ToClient, "room", counter, wire.AckOwner)
		m.Terms = &wire.Terms{Request: true}
		return g.await(alice, m, time.Minute)
	}
	for _, refusal := range []wire.Code{wire.Unavailable, wire.Overloaded} {
		f := request(1)
		g.inFlight.doubted(f.ref)
		g.answered(0, wire.Status{Ref: f.ref, Code: refusal})
		alice.wants(t, "1 unknown")
	}
	f := request(2)
	for doubt, want := range map[bool]uint32{false: wire.FaultDropped, true: wire.FaultLost} {
		g.expectAnswer(f, &raftfsm.Route{Epoch: 11}, doubt)
		if got := g.unanswered.pass(&wire.Forward{Re: 2, ReInstance: f.m.Instance, Fault: wire.FaultDropped}); got.Fault != want {
			t.Errorf("a dropped request with doubt %v ends with fault %d", doubt, got.Fault)
		}
	}
}
