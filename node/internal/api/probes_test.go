package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// fakeOwner decides when a call arrives, and answers after a delay. The Slot of a reply repeats the probe's epoch.
type fakeOwner struct {
	code  wire.Code // 0: OK
	delay time.Duration
	err   error
	old   bool  // ignores probeCall.Others
	sizes []int // of the calls so far
}

func (f *fakeOwner) Ask(ctx context.Context, _ wire.NodeID, _ wire.CallKind, req, reply any) error {
	answer := func(q wire.ProbeRequest) *probeReply {
		return &probeReply{Code: cmp.Or(f.code, wire.OK), Slot: uint32(q.Epoch)}
	}
	q, r := req.(probeCall), reply.(*probeReply)
	f.sizes = append(f.sizes, 1+len(q.Others))
	*r = *answer(q.ProbeRequest)
	if !f.old {
		for _, other := range q.Others {
			r.Others = append(r.Others, answer(other))
		}
	}
	if !clock.Sleep(ctx, f.delay) {
		return ctx.Err()
	}
	return f.err
}

func routeAt(epoch int) raftfsm.Route { return raftfsm.Route{Node: 2, Epoch: wire.Epoch(epoch)} }

func TestProbesShareTheNextCall(t *testing.T) {
	for _, old := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var shared sharedProbes
			defer shared.calls.Wait()
			owner := &fakeOwner{delay: time.Millisecond, old: old}
			var probes []*earlyProbe
			for i := range 1 + probesPerCall + 2 {
				probes = append(probes, shared.start(owner, routeAt(i)))
				synctest.Wait()
			}
			for i, p := range probes {
				reply, _ := p.confirmation(t.Context(), routeAt(i))
				first := i <= 1 || i == 1+probesPerCall
				if (reply != nil) != (first || !old) || reply != nil && reply.Slot != uint32(i) {
					t.Errorf("old owner %v, probe %d: %+v", old, i, reply)
				}
			}
			if want := []int{1, probesPerCall, 2}; !slices.Equal(owner.sizes, want) {
				t.Errorf("calls with %v probes, want %v", owner.sizes, want)
			}
		})
	}
}

func TestProbeJoinsNoRunningCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shared sharedProbes
		defer shared.calls.Wait()
		owner := &fakeOwner{delay: time.Millisecond}
		before := shared.start(owner, routeAt(1))
		synctest.Wait()
		owner.code = wire.NotOwner
		after := shared.start(owner, routeAt(1))
		if reply, _ := before.confirmation(t.Context(), routeAt(1)); reply == nil {
			t.Error("not confirmed while the session was open")
		}
		if reply, _ := after.confirmation(t.Context(), routeAt(1)); reply != nil {
			t.Error("confirmed after the session had ended")
		}
	})
}

func TestWhenAnEarlyProbeCounts(t *testing.T) {
	for name, c := range map[string]struct {
		owner  fakeOwner
		proof  time.Duration // how long the leader takes
		proven int           // the epoch that it names
		counts bool
	}{
		"confirmed":         {proof: earlyProbeLifetime / 2, counts: true},
		"another route":     {proven: 1},
		"after an election": {proof: earlyProbeLifetime},
		"denied":            {owner: fakeOwner{code: wire.LeaseLost}},
		"failed":            {owner: fakeOwner{err: errors.New("unreachable")}},
		"silent":            {owner: fakeOwner{delay: time.Hour}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var shared sharedProbes
			began := time.Now()
			p := shared.start(&c.owner, routeAt(0))
			time.Sleep(c.proof)
			reply, age := p.confirmation(t.Context(), routeAt(c.proven))
			shared.calls.Wait()
			if took := time.Since(began); (reply != nil) != c.counts || c.counts && age != c.proof || took > earlyProbeLifetime {
				t.Errorf("%s: %+v of age %v, after %v", name, reply, age, took)
			}
		})
	}
}

func TestProbeCallHasTheReleasedFields(t *testing.T) {
	first := wire.ProbeRequest{Client: wire.ClientID{ID: "bob"}, Incarnation: 3, Epoch: 7}
	b, err := wire.Marshal(probeCall{ProbeRequest: first, Others: []wire.ProbeRequest{{Epoch: 8}}})
	var got wire.ProbeRequest
	if err := errors.Join(err, wire.Unmarshal(b, &got)); err != nil || got != first {
		t.Errorf("%+v, %v", got, err)
	}
}
