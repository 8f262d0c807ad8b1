package store

import (
	"bytes"
	"testing"

	"imroute/mesh/wire"
)

func TestDeletionRemovesStamps(t *testing.T) {
	for _, ops := range [][]Op{
		{{Kind: Join, From: "ann", To: Address{wire.ToGroup, "room"}}, DeletionOfUser(wire.ClientID{ID: "ann"})},
		{RoomSetting{Data: new("1")}.Op("", "room"), RoomOp(MarkDeletion, "", "room")},
	} {
		ops[0].Stamp, ops[1].ID = wire.Stamp{Caller: 7, Number: 1}, DeletionFinished
		conversation := func(_, _ string, with Address) string { return with.Name }
		d := NewTxn(ops, conversation, func(_, user string) string { return user })
		_, key := d.stampAttribute(&ops[0])
		for i, want := range []bool{true, false} {
			d.Apply(i)
			found := false
			for n := range d.Written() {
				found = found || bytes.Equal(n.Key, key)
			}
			if found != want {
				t.Errorf("after the op of kind %d, the attribute exists: %v", ops[i].Kind, found)
			}
		}
	}
}
