package ownership

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// renewRig is node 1 of three, and the cluster around it.
type renewRig struct {
	LocalNode
	*Owner
	delay  atomic.Int64                   // of the answer to a renewal
	reads  map[wire.NodeID]wire.ReadReply // other voters are silent
	closed atomic.Bool

	applied atomic.Uint64 // the leader's index; this node's table stays at 0
}

func (*renewRig) Report() wire.RenewRequest   { return wire.RenewRequest{} }
func (*renewRig) Heard([]wire.NodeLoad)       {}
func (*renewRig) Admit(bool)                  {}
func (*renewRig) Wake()                       {}
func (r *renewRig) CloseAll(wire.Code)        { r.closed.Store(true) }
func (*renewRig) Leader() (wire.NodeID, bool) { return 2, true }

func (*renewRig) WaitLeadership(ctx context.Context, known raftgroup.Leadership) (raftgroup.Leadership, error) {
	<-ctx.Done()
	return known, ctx.Err()
}

func (r *renewRig) Call(ctx context.Context, to wire.NodeID, kind wire.CallKind, _ []byte) ([]byte, error) {
	if reply, ok := r.reads[to]; ok && kind == wire.CallRead {
		return wire.Marshal(reply)
	}
	if kind == wire.CallRenew && clock.Sleep(ctx, time.Duration(r.delay.Load())) {
		return wire.Marshal(wire.RenewReply{Code: wire.OK, Applied: r.applied.Load()})
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func (r *renewRig) start(t *testing.T) {
	r.Owner = New(Config{
		Node: 1, Host: r, Log: slog.New(slog.DiscardHandler), Table: raftfsm.NewFSM(raftfsm.FSMConfig{}),
		Quorum: quorum.New(t.Context(), quorum.Config{Self: 1, Mesh: r, Raft: r}),
		Lease:  NewLease(4*time.Second, 0), Renew: 500 * time.Millisecond, Quiet: 10 * time.Second,
		TakeoverBurst: 1, TakeoverEvery: time.Second,
	})
	r.voters = func() ([]wire.NodeID, error) { return []wire.NodeID{1, 2, 3}, nil }
	l := r.newIncarnation(t.Context(), 1)
	l.wg.Go(l.renew)
	t.Cleanup(l.wg.Wait)
	time.Sleep(time.Second)
}

func TestLateRenewalsCountFromTheirSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(renewRig)
		r.start(t)
		if r.Overdue() {
			t.Error("overdue although the leader answers at once")
		}
		r.delay.Store(int64(3 * time.Second))
		time.Sleep(3 * time.Second)
		for range 200 {
			time.Sleep(70 * time.Millisecond)
			if left := r.cfg.Lease.Left(clock.Now()); left <= 0 || left > time.Second || !r.Overdue() {
				t.Fatalf("%v of the lease are left, want up to 1s; overdue: %v", left, r.Overdue())
			}
		}
	})
}

func TestHoldersStayWhileNoNodeIsBetterOff(t *testing.T) {
	type reads = map[wire.NodeID]wire.ReadReply
	none := wire.ReadReply{Code: wire.NotLeader}
	for name, c := range map[string]struct {
		reads  reads
		closed bool
	}{
		"no leader":               {reads{1: none, 2: none}, false},
		"a leader without proof":  {reads{1: none, 2: {Code: wire.Unavailable, Leader: 2}}, false},
		"cut off":                 {reads{1: none}, true},
		"cut off from the leader": {reads{1: none, 3: {Code: wire.NotLeader, Leader: 2}}, true},
		"a working leader":        {reads{1: none, 2: {Code: wire.OK}}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &renewRig{reads: c.reads}
			r.start(t)
			r.delay.Store(int64(time.Hour))
			for _, wait := range []time.Duration{16 * time.Second, time.Minute} {
				time.Sleep(wait)
				if holds := r.cfg.Lease.Holds(clock.Now()); holds || r.closed.Load() != c.closed {
					t.Errorf("%s: lease %v, holders closed %v", name, holds, r.closed.Load())
				}
			}
		})
	}
}

func TestALeaseDoesNotConfirmATableThatLags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(renewRig)
		r.start(t)
		if err := r.ConfirmTable(t.Context()); err != nil {
			t.Errorf("a table that has all that the leader has: %v", err)
		}
		r.applied.Store(1)
		time.Sleep(4500 * time.Millisecond)
		if err := r.ConfirmTable(t.Context()); err == nil || !r.cfg.Lease.Holds(clock.Now()) {
			t.Errorf("a table that lags for longer than a lease has the error %v, and %v of its lease", err, r.cfg.Lease.Left(clock.Now()))
		}
	})
}
