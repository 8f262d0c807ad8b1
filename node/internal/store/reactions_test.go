package store

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
)

// TestMostReactions: the last reaction that fits can be removed and set again, but makes no space for another.
func TestMostReactions(t *testing.T) {
	room := Address{wire.ToGroup, "room"}
	reaction := func(kind Kind, key string) Op {
		return Op{Kind: kind, From: "ann", To: room, Seq: 1, Payload: []byte(key)}
	}
	ops := []Op{
		{Kind: Join, From: "ann", To: room},
		{Kind: Send, From: "ann", To: room, Sender: 1, ID: 1},
		reaction(React, "last"), reaction(Unreact, "last"), reaction(React, "more"), reaction(React, "last"),
	}
	d := NewTxn(ops, func(_, _ string, with Address) string { return with.Name }, func(_, user string) string { return user })
	d.Apply(0)
	d.Apply(1)
	d.putState(1, &State{Reacted: MaxReacted - 1})
	for i := 2; i < len(ops); i++ {
		a := d.Apply(i)
		if string(ops[i].Payload) == "more" {
			if why := WhyNot(React, a); a.Code != wire.Refused || !strings.Contains(why, "65536 reactions") {
				t.Errorf("one too many is answered %+v: %s", a, why)
			}
		} else if a.Code != wire.OK || a.At == 0 {
			t.Errorf("op %d is answered %+v", i, a)
		}
	}
}
