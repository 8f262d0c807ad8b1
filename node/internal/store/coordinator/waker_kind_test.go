package coordinator

import (
	"context"
	"reflect"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// jobStore has one record of attempts, and notes the ops that it gets.
type jobStore struct {
	store.Storage
	attempts store.Attempts
	head     store.Head
	ops      []store.Op
}

func (*jobStore) Last() store.At { return 0 }

func (s *jobStore) Append(ops []store.Op, done func([]store.Answer, error)) {
	s.ops = append(s.ops, ops...)
	answers := make([]store.Answer, len(ops))
	for i := range answers {
		answers[i].Code = wire.OK
	}
	done(answers, nil)
}

func (s *jobStore) Ask(context.Context, store.Query, store.At) (store.Reply, error) {
	value, _ := wire.Marshal(s.attempts)
	row, err := wire.Marshal(store.IDRow{Value: value})
	return store.Reply{Heads: []store.Head{s.head}, Attributes: [][]store.Attribute{{{Value: row}}, nil}}, err
}

type oneInstance struct{ Starter }

func (oneInstance) NewestInstance(string) wire.Epoch                 { return 1 }
func (oneInstance) Wake(context.Context, string, string) *wire.Error { return nil }

func TestWakerForgetsTheAttemptsOfAnIdleID(t *testing.T) {
	for _, head := range []store.Head{{}, {Unread: 1}} {
		s := &jobStore{attempts: store.Attempts{Holder: 3, Reserved: 7}, head: head}
		w := newKindWaker("job-", s, oneInstance{}, func(string) bool { return false }, nil, time.Now)
		w.add("job-1")
		w.settle(w.start(t.Context(), "job-1"))
		if err := w.save(); err != nil {
			t.Fatal(err)
		}
		forgets := len(s.ops) > 0 && reflect.DeepEqual(s.ops[0], store.ForgetAttemptsOp(wire.ClientID{ID: "job-1"}, s.attempts))
		if forgets != (head.Unread == 0) {
			t.Errorf("with %d unread messages, the ops are %v", head.Unread, s.ops)
		}
	}
}

func TestWakerLooksAtRoutesOnlyAfterAChange(t *testing.T) {
	applied, lookups, isHeld := uint64(1), 0, true
	held := func(string) bool { lookups++; return isHeld }
	w := newKindWaker("job-", &jobStore{}, oneInstance{}, held, func() uint64 { return applied }, time.Now)
	w.rescan = false
	w.add("job-1")
	review := func(wantLookups, wantDue int) {
		t.Helper()
		if err := w.review(t.Context()); err != nil || lookups != wantLookups || len(w.due) != wantDue {
			t.Fatalf("%d lookups and %d due ids, want %d and %d: %v", lookups, len(w.due), wantLookups, wantDue, err)
		}
	}
	review(1, 0)
	review(1, 0)
	applied, isHeld = 2, false
	review(2, 1)
}
