package raftfsm

import (
	"fmt"
	"slices"
	"testing"
)

func TestChangedSince(t *testing.T) {
	var grown tally
	private := func(group string) GroupRule { return GroupRule{Group: group, Flags: GroupPrivate} }
	first := (*GroupRules)(nil).with([]GroupRule{private("a"), private("b")}, &grown)
	rules := first.with([]GroupRule{private("c")}, &grown).with([]GroupRule{{Group: "a", Clear: GroupAccess}, private("c")}, &grown)
	if changed, known := rules.ChangedSince(first); !known || !slices.Equal(changed, []GroupRule{{Group: "a"}, private("c")}) {
		t.Errorf("changed: %v, known: %t", changed, known)
	}
	if changed, known := rules.ChangedSince(rules); !known || len(changed) > 0 {
		t.Errorf("without a change: %v, known: %t", changed, known)
	}
	for i := range maxRecentRules {
		rules = rules.with([]GroupRule{private(fmt.Sprint(i))}, &grown)
	}
	for _, earlier := range []*GroupRules{nil, first} {
		if _, known := rules.ChangedSince(earlier); known {
			t.Error("forgotten changes count as known")
		}
	}
}
