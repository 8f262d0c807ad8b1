package ownership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// proposal is a batch that waits for the test's answer.
type proposal struct {
	*raftfsm.Command
	answer chan raftfsm.Result
}

func runProposer(t *testing.T) (*proposer, chan proposal) {
	proposals := make(chan proposal, 8)
	p := newProposer(3, 8, func(ctx context.Context, cmd *raftfsm.Command) (raftfsm.Result, error) {
		answer := make(chan raftfsm.Result, 1)
		proposals <- proposal{cmd, answer}
		select {
		case r := <-answer:
			return r, nil
		case <-ctx.Done():
			return raftfsm.Result{}, ctx.Err()
		}
	})
	answered := func(ops []operation, r raftfsm.Result) {
		for i, op := range ops {
			if op.answer != nil {
				op.answer <- answer{OpResult: r.Ops[i]}
			}
		}
	}
	go func() { _ = p.run(t.Context(), answered, func(uint64, []wire.ClientID) {}) }()
	return p, proposals
}

func addOp(p *proposer, kind raftfsm.OpKind, id string) chan answer {
	op := operation{Kind: kind, Client: wire.ClientID{ID: id}}
	if kind == raftfsm.Register {
		op.answer = make(chan answer, 1)
	}
	p.add(op)
	synctest.Wait()
	return op.answer
}

func TestALoginDoesNotWaitForLogouts(t *testing.T) {
	for _, overtakes := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p, proposals := runProposer(t)
			addOp(p, raftfsm.Unregister, "a")
			login := addOp(p, raftfsm.Register, "b")
			addOp(p, raftfsm.Register, "c")
			first, second := <-proposals, <-proposals
			if p.whenIdle(wire.ClientID{ID: "a"}, 0, func() *operation { return nil }) {
				t.Error("the first batch does not count as in flight")
			}
			if overtakes {
				second.answer <- raftfsm.Result{Code: wire.Refused}
				synctest.Wait()
			}
			if len(proposals) > 0 {
				t.Fatal("a third proposal is in flight")
			}
			if overtakes {
				first.answer <- okFor(first.Command, 10)
				second = <-proposals
			}
			second.answer <- okFor(second.Command, 11)
			if a := <-login; a.err != nil || a.Epoch != 11000 || second.Seq != 2 || len(second.Ops) != 1 {
				t.Errorf("answer %+v from batch %+v", a, second.Command)
			}
			if third := <-proposals; third.Seq != 3 {
				t.Errorf("the next batch has number %d", third.Seq)
			}
		})
	}
}

func TestAnnouncedOperationsShareABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, proposals := runProposer(t)
		for _, row := range []struct {
			end  func()
			ops  int
			wait time.Duration
		}{
			{p.flush, 2, 0},
			{func() { addOp(p, raftfsm.Register, "a") }, 3, 0},
			{func() {}, 2, gatherWait},
		} {
			began := time.Now()
			p.gather()
			addOp(p, raftfsm.Join, "")
			addOp(p, raftfsm.Join, "")
			row.end()
			got := <-proposals
			if len(got.Ops) != row.ops || time.Since(began) != row.wait {
				t.Errorf("%d operations after %v, want %d after %v", len(got.Ops), time.Since(began), row.ops, row.wait)
			}
			got.answer <- okFor(got.Command, 1)
		}
	})
}
