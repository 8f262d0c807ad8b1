package quorum

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// fakeMesh answers calls.
type fakeMesh func(ctx context.Context, to wire.NodeID, kind wire.CallKind, req []byte) ([]byte, error)

func (f fakeMesh) Call(ctx context.Context, to wire.NodeID, kind wire.CallKind, req []byte) ([]byte, error) {
	return f(ctx, to, kind, req)
}

// fakeRaft names the leader. Without change, the leader never changes.
type fakeRaft struct {
	leader func() (wire.NodeID, bool)
	change func(ctx context.Context, known raftgroup.Leadership) (raftgroup.Leadership, error)
}

func (f fakeRaft) Leader() (wire.NodeID, bool) { return f.leader() }

func (f fakeRaft) WaitLeadership(ctx context.Context, known raftgroup.Leadership) (raftgroup.Leadership, error) {
	if f.change != nil {
		return f.change(ctx, known)
	}
	<-ctx.Done()
	return known, context.Cause(ctx)
}

// newClient returns the client of node 1.
func newClient(t *testing.T, raft Raft, mesh fakeMesh) *Client {
	return New(t.Context(), Config{Self: 1, Mesh: mesh, Raft: raft, ReadTimeout: time.Second})
}

func codeOf(err error) wire.Code {
	if e, ok := errors.AsType[*wire.Error](err); ok {
		return e.Code
	}
	if err != nil {
		return wire.Internal
	}
	return wire.OK
}

// A question to a dead leader is repeated as soon as another leader is known, and not only after
// the time-out.
func TestClientFollowsTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var leader atomic.Uint64
		leader.Store(2)
		changed := make(chan struct{})
		c := newClient(t, fakeRaft{
			leader: func() (wire.NodeID, bool) { return wire.NodeID(leader.Load()), leader.Load() != 0 },
			change: func(ctx context.Context, known raftgroup.Leadership) (raftgroup.Leadership, error) {
				if known == (raftgroup.Leadership{}) {
					return raftgroup.Leadership{Term: 1}, nil
				}
				select {
				case <-changed:
					return raftgroup.Leadership{Term: known.Term + 1}, nil
				case <-ctx.Done():
					return known, context.Cause(ctx)
				}
			},
		}, func(ctx context.Context, to wire.NodeID, _ wire.CallKind, _ []byte) ([]byte, error) {
			if to == 2 { // dead
				<-ctx.Done()
				return nil, context.Cause(ctx)
			}
			return wire.Marshal(wire.ReadReply{Code: wire.OK, Index: 7})
		})
		go func() {
			time.Sleep(100 * time.Millisecond)
			leader.Store(0) // no known leader is no reason to give up
			changed <- struct{}{}
			time.Sleep(400 * time.Millisecond)
			leader.Store(3)
			changed <- struct{}{}
		}()
		start := time.Now()
		var reply wire.ReadReply
		if err := c.AskLeader(t.Context(), wire.CallRead, wire.ReadRequest{}, &reply, ProposeTimeout); err != nil || reply.Index != 7 {
			t.Fatalf("%+v, %v", reply, err)
		}
		if took := time.Since(start); took < 500*time.Millisecond || took > 550*time.Millisecond {
			t.Errorf("answered after %v", took)
		}
	})
}

// A call to a node that a hint named continues, although Raft here already knows another leader.
func TestClientKeepsToAHint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, fakeRaft{leader: func() (wire.NodeID, bool) { return 1, true }},
			func(_ context.Context, to wire.NodeID, _ wire.CallKind, _ []byte) ([]byte, error) {
				time.Sleep(time.Second)
				return wire.Marshal(wire.ReadReply{Code: wire.OK, Index: uint64(to)})
			})
		c.hint.Store(3)
		var reply wire.ReadReply
		if err := c.TryLeader(t.Context(), wire.CallRead, wire.ReadRequest{}, &reply); err != nil || reply.Index != 3 {
			t.Fatalf("%+v, %v", reply, err)
		}
	})
}

// A proposal with an unknown outcome is sent again, byte for byte, to the present leader.
func TestClientRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent []string
		var leader atomic.Uint64 // atomic, because a call that follows the leader reads it, too
		leader.Store(2)
		answers := []any{
			errors.New("connection lost"),
			wire.ProposeReply{Code: wire.Unknown},
			wire.ProposeReply{Code: wire.NotReady},
			wire.ProposeReply{Code: wire.Overloaded},
			wire.ProposeReply{Code: wire.NotLeader, Leader: 3},
			nil,
		}
		raft := fakeRaft{leader: func() (wire.NodeID, bool) { return wire.NodeID(leader.Load()), leader.Load() != 0 }}
		c := newClient(t, raft, func(_ context.Context, to wire.NodeID, _ wire.CallKind, req []byte) ([]byte, error) {
			a := answers[len(sent)]
			sent = append(sent, fmt.Sprintf("%d %x", to, req))
			switch a := a.(type) {
			case error:
				return nil, a
			case wire.ProposeReply:
				leader.Store(0) // Raft here loses its leader; the node from the hint is asked
				if a.Code != wire.NotLeader {
					leader.Store(2)
				}
				return wire.Marshal(a)
			}
			b, err := raftfsm.Result{Code: wire.OK, Index: 5}.Encode()
			if err != nil {
				return nil, err
			}
			return wire.Marshal(wire.ProposeReply{Code: wire.OK, Index: 5, Result: b})
		})
		r, err := c.Propose(t.Context(), &raftfsm.Command{Kind: raftfsm.KindNoop})
		if err != nil || r.Index != 5 || len(sent) != len(answers) {
			t.Fatalf("%+v, %v after %d tries", r, err, len(sent))
		}
		for i, s := range sent {
			to := "2"
			if i == len(sent)-1 {
				to = "3"
			}
			if s != to+sent[0][1:] {
				t.Errorf("try %d: %s, want %s%s", i, s, to, sent[0][1:])
			}
		}
		leader.Store(0)
		sent = nil
		if err := c.TryLeader(t.Context(), wire.CallRenew, wire.RenewRequest{}, &wire.RenewReply{}); codeOf(err) != wire.Unavailable || sent != nil {
			t.Errorf("without a leader: %v", err)
		}
		leader.Store(2)
		refused := newClient(t, raft, func(context.Context, wire.NodeID, wire.CallKind, []byte) ([]byte, error) {
			return wire.Marshal(wire.ProposeReply{Code: wire.BadRequest, Text: "no"})
		})
		if _, err := refused.Propose(t.Context(), &raftfsm.Command{Kind: raftfsm.KindNoop}); codeOf(err) != wire.BadRequest {
			t.Errorf("a refusal: %v", err)
		}
	})
}

// Invalid keys cause a limited number of reads. The allowance recovers with time.
func TestStrangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := 0
		c := newClient(t, fakeRaft{leader: func() (wire.NodeID, bool) { return 1, true }},
			func(context.Context, wire.NodeID, wire.CallKind, []byte) ([]byte, error) {
				reads++
				return wire.Marshal(wire.ReadReply{Code: wire.BadRequest})
			})
		for _, want := range []int{32, 3, 32} {
			reads = 0
			for range 1000 {
				_ = c.CatchUp(t.Context())
			}
			if reads != want {
				t.Errorf("%d reads, want %d", reads, want)
			}
			time.Sleep(map[int]time.Duration{32: 150 * time.Millisecond, 3: time.Hour}[want])
		}
	})
}

func TestRenewalGoesToAForgottenLeader(t *testing.T) {
	known, code, calls := true, wire.OK, 0
	raft := fakeRaft{leader: func() (wire.NodeID, bool) { return 2, known }}
	c := newClient(t, raft, func(context.Context, wire.NodeID, wire.CallKind, []byte) ([]byte, error) {
		calls++
		return wire.Marshal(wire.RenewReply{Code: code})
	})
	renew := func() error {
		return c.TryLeader(t.Context(), wire.CallRenew, wire.RenewRequest{}, new(wire.RenewReply))
	}
	for _, known = range []bool{true, false} {
		if err := renew(); err != nil {
			t.Fatalf("leader known %v: %v", known, err)
		}
	}
	code = wire.NotLeader
	if refused, next := renew(), renew(); !errors.Is(refused, ErrNotLeader) || codeOf(next) != wire.Unavailable || calls != 3 {
		t.Errorf("after it has stepped down: %v, then %v, with %d calls in all", refused, next, calls)
	}
}
