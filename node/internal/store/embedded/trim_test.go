package embedded

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/storetest"
)

// stepper is the writer of a state.
type stepper struct {
	store.Writing
	s    *State
	d    *storetest.Desk
	most int // changes that one entry has deleted or rewritten
}

func (w *stepper) rowsOf(kinds ...byte) map[string]string {
	all := map[string]string{}
	var err error
	for _, kind := range kinds {
		for k, v := range w.s.rows([]byte{kind}, []byte{kind + 1}, false, &err) {
			all[string(k)] = string(v)
		}
	}
	if err != nil {
		w.d.T.Fatal(err)
	}
	return all
}

func (w *stepper) Screen(ops []store.Op) []error {
	verdicts, step, err := w.s.screen(ops)
	if err == nil && step != nil {
		err = store.AppendAndWait(w, *step)
	}
	if err != nil {
		w.d.T.Fatal(err)
	}
	return verdicts
}

func (w *stepper) Append(ops []store.Op, done func([]store.Answer, error)) {
	changed := w.rowsOf(rowChange)
	w.d.Apply(ops...)
	left := w.rowsOf(rowChange)
	maps.DeleteFunc(changed, func(k, v string) bool { return left[k] == v })
	w.most = max(w.most, len(changed))
	done(nil, nil)
}

// TestDeletionsTakeSteps: they leave what a single entry leaves.
func TestDeletionsTakeSteps(t *testing.T) {
	const messages = 2*trimRows + 100
	room, bob := store.AddressOf(wire.ToGroup, "room"), store.Address{Name: "bob"}
	op := func(kind store.Kind, to store.Address, n int) store.Op {
		return store.Op{Kind: kind, From: "ann", To: to, Sender: 7, ID: uint64(n), Seq: store.Seq(n), Payload: []byte("+")}
	}
	talk := func(to store.Address, kinds ...store.Kind) (ops []store.Op) {
		for i := range messages * len(kinds) {
			ops = append(ops, op(kinds[i%len(kinds)], to, 1+i/len(kinds)))
		}
		return ops
	}
	var scattered, forgets []store.Op
	for i := range messages {
		to := store.Address{Name: fmt.Sprint("user", i%10)}
		if scattered = append(scattered, op(store.Send, to, i+1)); i < 10 {
			forgets = append(forgets, op(store.Forget, to, messages))
		}
	}
	member := append(talk(room, store.Send, store.Read), op(store.Leave, room, 0))
	author := append(talk(room, store.Send, store.Recall), op(store.Leave, room, 0))
	reacted := append(talk(room, store.Send), op(store.React, room, 1))
	for name, c := range map[string]struct{ story, deletion []store.Op }{
		"room":      {reacted, []store.Op{op(store.Forget, room, messages-1)}},
		"retention": {scattered, forgets},
		"expiry":    {scattered, []store.Op{store.Expiry{UpTo: messages}.Op()}},
		"user":      {talk(bob, store.Send, store.Read), []store.Op{op(store.Erase, bob, messages)}},
		"member":    {member, []store.Op{op(store.Erase, room, 0)}},
		"author":    {author, []store.Op{op(store.Erase, room, 0)}},
	} {
		t.Run(name, func(t *testing.T) {
			var whole, steps stepper
			for _, w := range []*stepper{&whole, &steps} {
				w.s, w.d = openDesk(t, 0)
				w.d.Apply(store.Op{Kind: store.Index}, op(store.Join, room, 0))
				w.d.Apply(c.story...)
			}
			_ = store.AppendAndWait(&whole, c.deletion...)
			_ = store.AppendInSteps(t.Context(), &steps, c.deletion)
			if whole.most < 2*trimRows || steps.most > trimRows*5/4 {
				t.Errorf("the largest step has %d of %d changes", steps.most, whole.most)
			}
			kinds := []byte{rowChange, rowAttribute, rowUsage, rowSpan, rowDeletion, rowMembership, rowWritten}
			got, want := steps.rowsOf(kinds...), whole.rowsOf(kinds...)
			if name == "member" { // the leave names another deleted mark
				leave := string(key(rowChange, nil, uint64(whole.s.Last()-1)))
				got[leave] = want[leave]
			}
			if !maps.Equal(got, want) || len(steps.rowsOf(rowIndex)) != len(whole.rowsOf(rowIndex)) {
				t.Errorf("the %d rows differ from the %d that one entry leaves", len(got), len(want))
			}
		})
	}
}

func TestSmallDeletionPassesLargeOnes(t *testing.T) {
	s, d := openDesk(t, 0)
	story := []store.Op{{Kind: store.Index}}
	var forgets []store.Op
	for i, messages := range []store.Seq{trimRows + 100, trimRows + 100, 1} {
		to := store.Address{Name: fmt.Sprint("user", i)}
		for range messages {
			story = append(story, store.Op{Kind: store.Send, From: "ann", To: to, Sender: 7, ID: uint64(len(story))})
		}
		forgets = append(forgets, store.Op{Kind: store.Forget, From: "ann", To: to, Seq: messages})
	}
	d.Apply(story...)
	w, later := stepper{s: s, d: d}, store.ErrLater
	for step, want := range [][]error{{later, later, nil}, {nil, later, nil}, {nil, nil, nil}} {
		if got := w.Screen(forgets); !slices.Equal(got, want) {
			t.Errorf("step %d: %v, want %v", step, got, want)
		}
	}
}
