package ownership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func codeOf(err error) wire.Code {
	if e, ok := errors.AsType[*wire.Error](err); ok {
		return e.Code
	}
	return wire.OK
}

// leaderStub answers the proposals of a proposer on command.
type leaderStub struct {
	got    chan *raftfsm.Command
	answer chan raftfsm.Result
}

func (l *leaderStub) propose(ctx context.Context, cmd *raftfsm.Command) (raftfsm.Result, error) {
	select {
	case l.got <- cmd:
	case <-ctx.Done():
		return raftfsm.Result{}, context.Cause(ctx)
	}
	select {
	case r := <-l.answer:
		return r, nil
	case <-ctx.Done():
		return raftfsm.Result{}, context.Cause(ctx)
	}
}

func okFor(cmd *raftfsm.Command, index uint64) raftfsm.Result {
	r := raftfsm.Result{Code: wire.OK, Index: index, Ops: make([]raftfsm.OpResult, len(cmd.Ops))}
	for i := range r.Ops {
		r.Ops[i] = raftfsm.OpResult{Code: raftfsm.OpOK, Epoch: wire.Epoch(index*1000) + wire.Epoch(i)}
	}
	return r
}

func TestProposer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, end := context.WithCancelCause(t.Context())
		leader := &leaderStub{make(chan *raftfsm.Command), make(chan raftfsm.Result)}
		p := newProposer(3, 8, leader.propose)
		var told []string
		answered := func(ops []operation, r raftfsm.Result) {
			for i, op := range ops {
				told = append(told, fmt.Sprintf("%s %d", op.Client.ID, r.Ops[i].Epoch))
				op.answer <- answer{OpResult: r.Ops[i]}
			}
		}
		var forgotten []string
		over := make(chan error, 1)
		go func() {
			over <- p.run(ctx, answered, func(seq uint64, clients []wire.ClientID) {
				forgotten = append(forgotten, fmt.Sprint(seq, clients))
			})
		}()
		answers := map[string]chan answer{}
		add := func(id string) {
			a := make(chan answer, 1)
			answers[id] = a
			p.add(operation{Kind: raftfsm.Register, Client: wire.ClientID{ID: id}, answer: a})
		}
		revoke := func(id string) (inflight uint64) {
			p.locked(func() {
				if inflight = p.inflight; inflight != 0 {
					p.refused = append(p.refused, wire.ClientID{ID: id})
				}
			})
			return inflight
		}
		names := func(cmd *raftfsm.Command) (out []string) {
			for _, op := range cmd.Ops {
				out = append(out, op.Client.ID)
			}
			return out
		}
		if f := revoke("x"); f != 0 {
			t.Errorf("batch %d in flight before any", f)
		}
		add("a")
		first := <-leader.got
		if first.Seq != 1 || first.Incarnation != 8 || first.Node != 3 || !slices.Equal(names(first), []string{"a"}) {
			t.Errorf("first batch: %+v", first)
		}
		for i := range raftfsm.MaxOps + 2 { // the next batch fills meanwhile, in order
			add(fmt.Sprint(i))
		}
		synctest.Wait()
		select {
		case cmd := <-leader.got:
			t.Errorf("a second batch in flight: %+v", cmd)
		default:
		}
		if f := revoke("a"); f != 1 {
			t.Errorf("batch %d in flight, want 1", f)
		}
		leader.answer <- okFor(first, 10)
		second := <-leader.got
		if got := names(second); second.Seq != 2 || len(got) != raftfsm.MaxOps || got[0] != "0" || got[raftfsm.MaxOps-1] != fmt.Sprint(raftfsm.MaxOps-1) {
			t.Errorf("second batch: seq %d, %d ops", second.Seq, len(got))
		}
		if a := <-answers["a"]; a.Epoch != 10000 || a.err != nil {
			t.Errorf("answer of a: %+v", a)
		}
		if !slices.Equal(forgotten, []string{"1 [a]"}) || !slices.Equal(told, []string{"a 10000"}) {
			t.Errorf("forgotten %v, told %v", forgotten, told)
		}
		leader.answer <- okFor(second, 11)
		third := <-leader.got
		if third.Seq != 3 || len(third.Ops) != 2 {
			t.Errorf("third batch: %+v", third)
		}
		if told[1] != "0 11000" || told[raftfsm.MaxOps] != fmt.Sprintf("%d %d", raftfsm.MaxOps-1, 11000+raftfsm.MaxOps-1) {
			t.Errorf("not told in order: %v", told)
		}
		add("late")
		cause := errors.New("lease lost")
		end(cause)
		// both in flight and queued
		for _, id := range []string{fmt.Sprint(raftfsm.MaxOps), "late"} {
			if a := <-answers[id]; !errors.Is(a.err, cause) {
				t.Errorf("%s: %v", id, a.err)
			}
		}
		if err := <-over; !errors.Is(err, cause) {
			t.Errorf("run: %v", err)
		}
		add("after")
		if a := <-answers["after"]; !errors.Is(a.err, cause) {
			t.Errorf("after the end: %v", a.err)
		}
	})
}

// A batch that the table refuses ends the incarnation, because no batch can follow it.
func TestProposerRefused(t *testing.T) {
	for _, r := range []raftfsm.Result{{Code: wire.BadIncarnation}, {Code: wire.OK}} {
		propose := func(context.Context, *raftfsm.Command) (raftfsm.Result, error) { return r, nil }
		p := newProposer(3, 8, propose)
		answered := func([]operation, raftfsm.Result) { t.Error("told of a batch that was refused") }
		a := make(chan answer, 1)
		p.add(operation{Kind: raftfsm.Register, Client: wire.ClientID{ID: "a"}, answer: a})
		err := p.run(t.Context(), answered, func(uint64, []wire.ClientID) {})
		if codeOf(err) != wire.BadIncarnation || codeOf((<-a).err) != wire.BadIncarnation {
			t.Errorf("%v: %v", r.Code, err)
		}
	}
}

// While a client's operation is queued or in flight, decide does not run. Afterwards decide runs,
// and its operation is queued in the same step.
func TestWhenIdle(t *testing.T) {
	proposed, answer := make(chan *raftfsm.Command), make(chan error)
	p := newProposer(3, 8, func(_ context.Context, cmd *raftfsm.Command) (raftfsm.Result, error) {
		proposed <- cmd
		return okFor(cmd, 9), <-answer
	})
	a, b := wire.ClientID{ID: "a"}, wire.ClientID{ID: "b"}
	gone := func(c wire.ClientID) operation {
		return operation{Kind: raftfsm.Unregister, Client: c, Epoch: 5}
	}
	idle := func(c wire.ClientID) bool { return p.whenIdle(c, 9, func() *operation { return nil }) }
	p.add(gone(a))
	if idle(a) || !idle(b) {
		t.Error("queued")
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- p.run(ctx, func([]operation, raftfsm.Result) {}, func(uint64, []wire.ClientID) {}) }()
	<-proposed
	if idle(a) || !idle(b) {
		t.Error("in flight")
	}
	if !p.whenIdle(b, 9, func() *operation { op := gone(b); return &op }) || idle(b) {
		t.Error("the decided operation is not queued")
	}
	answer <- nil
	if cmd := <-proposed; len(cmd.Ops) != 1 || cmd.Ops[0].Client != b {
		t.Errorf("%+v", cmd)
	}
	if !idle(a) || p.whenIdle(a, 8, func() *operation { return nil }) {
		t.Error("decide ran while an operation was in flight, or with a table that lacks the answer")
	}
	over := errors.New("over")
	cancel(over)
	answer <- over
	if err := <-ended; !errors.Is(err, over) {
		t.Error(err)
	}
	if !idle(b) {
		t.Error("after the end")
	}
}
