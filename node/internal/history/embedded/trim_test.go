package embedded

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/history/historytest"
)

// stepper is the writer of a state.
type stepper struct {
	history.Writing
	s    *State
	d    *historytest.Desk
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

func (w *stepper) Screen(ops []history.Op) []error {
	verdicts, step, err := w.s.screen(ops)
	if err == nil && step != nil {
		err = history.AppendAndWait(w, *step)
	}
	if err != nil {
		w.d.T.Fatal(err)
	}
	return verdicts
}

func (w *stepper) Append(ops []history.Op, done func([]history.Answer, error)) {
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
	room, bob := history.AddressOf(wire.ToGroup, "room"), history.Address{Name: "bob"}
	op := func(kind history.Kind, to history.Address, n int) history.Op {
		return history.Op{Kind: kind, From: "ann", To: to, Sender: 7, ID: uint64(n), Seq: history.Seq(n), Payload: []byte("+")}
	}
	talk := func(to history.Address, kinds ...history.Kind) (ops []history.Op) {
		for i := range messages * len(kinds) {
			ops = append(ops, op(kinds[i%len(kinds)], to, 1+i/len(kinds)))
		}
		return ops
	}
	var scattered, forgets []history.Op
	for i := range messages {
		to := history.Address{Name: fmt.Sprint("user", i%10)}
		if scattered = append(scattered, op(history.Send, to, i+1)); i < 10 {
			forgets = append(forgets, op(history.Forget, to, messages))
		}
	}
	member := append(talk(room, history.Send, history.Read), op(history.Leave, room, 0))
	author := append(talk(room, history.Send, history.Recall), op(history.Leave, room, 0))
	reacted := append(talk(room, history.Send), op(history.React, room, 1))
	for name, c := range map[string]struct{ story, deletion []history.Op }{
		"room":      {reacted, []history.Op{op(history.Forget, room, messages-1)}},
		"retention": {scattered, forgets},
		"expiry":    {scattered, []history.Op{history.Expiry{UpTo: messages}.Op()}},
		"user":      {talk(bob, history.Send, history.Read), []history.Op{op(history.Erase, bob, messages)}},
		"member":    {member, []history.Op{op(history.Erase, room, 0)}},
		"author":    {author, []history.Op{op(history.Erase, room, 0)}},
	} {
		t.Run(name, func(t *testing.T) {
			var whole, steps stepper
			for _, w := range []*stepper{&whole, &steps} {
				w.s, w.d = openDesk(t, 0)
				w.d.Apply(history.Op{Kind: history.Index}, op(history.Join, room, 0))
				w.d.Apply(c.story...)
			}
			_ = history.AppendAndWait(&whole, c.deletion...)
			_ = history.AppendInSteps(t.Context(), &steps, c.deletion)
			if whole.most < 2*trimRows || steps.most > trimRows*5/4 {
				t.Errorf("the largest step has %d of %d changes", steps.most, whole.most)
			}
			kinds := []byte{rowChange, rowNote, rowUsage, rowSpan, rowDeletion, rowMembership, rowWritten}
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
	story := []history.Op{{Kind: history.Index}}
	var forgets []history.Op
	for i, messages := range []history.Seq{trimRows + 100, trimRows + 100, 1} {
		to := history.Address{Name: fmt.Sprint("user", i)}
		for range messages {
			story = append(story, history.Op{Kind: history.Send, From: "ann", To: to, Sender: 7, ID: uint64(len(story))})
		}
		forgets = append(forgets, history.Op{Kind: history.Forget, From: "ann", To: to, Seq: messages})
	}
	d.Apply(story...)
	w, later := stepper{s: s, d: d}, history.ErrLater
	for step, want := range [][]error{{later, later, nil}, {nil, later, nil}, {nil, nil, nil}} {
		if got := w.Screen(forgets); !slices.Equal(got, want) {
			t.Errorf("step %d: %v, want %v", step, got, want)
		}
	}
}
