package store

import (
	"testing"

	"imroute/mesh/wire"
)

func TestLimitOfPieces(t *testing.T) {
	room := Address{wire.ToGroup, "room"}
	ops := []Op{{Kind: Join, From: "ann", To: room}, {Kind: Send, From: "ann", To: room, Sender: 1, ID: 1, Streamed: true}}
	for offset := range uint64(MaxPieces + 1) {
		ops = append(ops, Op{Kind: Append, From: "ann", To: room, Seq: 1, ID: offset, Payload: []byte("x")})
	}
	ops = append(ops, Op{Kind: End, From: "ann", To: room, Seq: 1, ID: MaxPieces, Payload: []byte("rest")})
	d := NewTxn(ops, func(_, _ string, with Address) string { return with.Name }, func(_, user string) string { return user })
	for i := range ops {
		if a := d.Apply(i); (a.Code == wire.TooLarge) != (i == len(ops)-2) {
			t.Fatalf("op %d of %d is answered %+v", i+1, len(ops), a)
		}
	}
	if end := &d.Fresh[len(d.Fresh)-1]; end.Kind != End || len(end.Payload) != MaxPieces+len("rest") {
		t.Errorf("the last change has kind %d and %d bytes", end.Kind, len(end.Payload))
	}
}
