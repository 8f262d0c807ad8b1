package store

import (
	"testing"

	"imroute/mesh/wire"
)

func TestStopKeepsOnlyTheReviewedText(t *testing.T) {
	ops := []Op{
		{Kind: Send, Sender: 1, ID: 1, Streamed: true, Author: 7},
		{Kind: Append, Seq: 1, Payload: []byte("ht"), Screened: true},
		{Kind: Stop, Seq: 1},
		{Kind: Append, Seq: 1, ID: 2, Payload: []byte("tp"), Screened: true},
		{Kind: Stop, Seq: 1, ID: 2, Screened: true, Author: 5},
		{Kind: Stop, Seq: 1, ID: 2, Screened: true, Author: 7},
	}
	for i := range ops {
		ops[i].From, ops[i].To = "ann", Address{Name: "bob"}
	}
	d := NewTxn(ops, func(string, string, Address) string { return "chat" }, func(_, user string) string { return user })
	for i, want := range []wire.Code{wire.Stored, wire.OK, Unreviewed, wire.OK, Unreviewed, wire.OK} {
		if got := d.Apply(i).Code; got != want {
			t.Errorf("op %d is answered %v, want %v", i, got, want)
		}
	}
	if text := d.Fresh[len(d.Fresh)-1].Payload; string(text) != "ht" {
		t.Errorf("the end has the text %q", text)
	}
}
