package leader

import (
	"fmt"
	"testing"

	"imroute/raftfsm"
)

func TestCompareLevels(t *testing.T) {
	up := func(name string) raftfsm.Node { return raftfsm.Node{Name: name, State: raftfsm.Up} }
	down, drains := raftfsm.Node{Name: "d"}, raftfsm.Node{Name: "e", State: raftfsm.Draining}
	for _, c := range []struct {
		nodes []raftfsm.Node
		know  map[string]uint32 // none: not heard
		want  Levels
	}{
		{nil, nil, Levels{}},
		{[]raftfsm.Node{up("a")}, map[string]uint32{"a": 2}, Levels{Possible: 2}},
		{[]raftfsm.Node{up("a"), up("b")}, map[string]uint32{"a": 2, "b": 3}, Levels{Possible: 2, HeldBack: []string{"a"}}},
		{[]raftfsm.Node{up("a"), down, drains}, map[string]uint32{"a": 3, "d": 1, "e": 2}, Levels{Possible: 2, HeldBack: []string{"e"}}},
		{[]raftfsm.Node{up("a"), up("b")}, map[string]uint32{"a": 2}, Levels{Silent: []string{"b"}}},
		{[]raftfsm.Node{up("a"), up("old")}, map[string]uint32{"a": 2, "old": 0}, Levels{Possible: 1, HeldBack: []string{"old"}}},
	} {
		got := CompareLevels(c.nodes, func(n raftfsm.Node) (uint32, bool) { v, ok := c.know[n.Name]; return v, ok })
		if fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%v knowing %v: %+v, want %+v", c.nodes, c.know, got, c.want)
		}
	}
}
