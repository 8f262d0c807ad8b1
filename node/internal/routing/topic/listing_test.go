package topic

import (
	"fmt"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// namedMember counts how often the registry looks at it.
type namedMember struct {
	member
	id    string
	looks *int
}

func (m *namedMember) Client() wire.ClientID {
	*m.looks++
	return wire.ClientID{ID: m.id}
}

func TestPagesFollowChangesWithoutRereadingTheMembers(t *testing.T) {
	r := New[*namedMember](func(_ raftfsm.Op, answered func(raftfsm.OpResult, error)) {
		answered(raftfsm.OpResult{Code: raftfsm.OpOK}, nil)
	})
	looks := 0
	join := func(id string) *namedMember {
		m := &namedMember{id: id, looks: &looks}
		r.Join(lobby, m, func(*wire.Error) {})
		return m
	}
	page := func(wantTotal int, want ...string) {
		t.Helper()
		if got, total := r.Page(lobby, "a", 2); total != wantTotal || !slices.Equal(got, want) {
			t.Errorf("%v of %d, want %v of %d", got, total, want, wantTotal)
		}
	}
	page(0)
	for i := range 5000 {
		join(fmt.Sprint("u", 9999-i))
	}
	hidden := join("c")
	r.Hide(lobby, hidden)
	page(5000, "u5000", "u5001")

	looks = 0
	former, successor := join("b"), join("b")
	page(5001, "b", "u5000")
	r.Leave(lobby, former)
	r.Leave(lobby, hidden)
	page(5001, "b", "u5000")
	r.Hide(lobby, successor)
	page(5000, "u5000", "u5001")
	if looks > 10 {
		t.Errorf("three pages and five changes looked at %d members", looks)
	}
}
