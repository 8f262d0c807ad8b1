package store

import (
	"encoding/json"
	"os"
	"testing"

	"imroute/mesh/wire"
)

// TestFrozenStamps: the sample has the attributes that these ops left with the number 2. Its hashes must still match.
func TestFrozenStamps(t *testing.T) {
	room := Address{wire.ToGroup, "room"}
	ops := []Op{
		{Kind: Join, From: "ann", To: room},
		{Kind: Send, From: "ann", To: room, Sender: 1, ID: 1},

		{Kind: Edit, From: "ann", To: room, Seq: 1, Payload: []byte("text")},
		{Kind: SetData, From: "ann", To: room, Seq: 1, Payload: []byte("1")},
		{Kind: React, From: "ann", To: room, Seq: 1, Payload: []byte("k")},
		{Kind: Join, From: "bob", To: room},
		Preference{Muted: new(true), OwnData: new("x")}.Op("", "ann", room),
		RoomSetting{Data: new("1"), AllHistory: new(true)}.Op("", "room"),
	}
	const unstamped = 2
	for i := unstamped; i < len(ops); i++ {
		ops[i].Stamp = wire.Stamp{Caller: 7, Number: 1}
	}
	sample, err := os.ReadFile("../../../testdata/formats/7/stamps/notes.json")
	if err != nil {
		t.Fatal(err)
	}
	var attributes []HeldAttribute[string]
	if err := json.Unmarshal(sample, &attributes); err != nil {
		t.Fatal(err)
	}
	conversation := func(_, _ string, with Address) string { return with.Name }
	d := NewTxn(ops, conversation, func(_, user string) string { return user })
	for _, n := range attributes {
		d.Found(n.Namespace, n.Attribute)
	}
	for i := range ops {
		if a := d.Apply(i); i >= unstamped && a != (Answer{Code: wire.Superseded, Seq: 2}) {
			t.Errorf("the op of kind %d is answered %+v", ops[i].Kind, a)
		}
	}
}
