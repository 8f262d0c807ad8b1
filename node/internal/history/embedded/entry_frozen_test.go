package embedded

import (
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// opsOfFormat7 has each kind and each field that the format has added to the log.
func opsOfFormat7(t *testing.T) []history.Op {
	step, err := wire.Marshal(trimStep{
		Tenant: "t", Conversation: hash{1, 2}, Before: 3, MarksBefore: 4, Recalls: []indexRow{{Place: 5, At: 6}},
	})
	if err != nil {
		t.Fatal(err)
	}
	stamp := wire.Stamp{Caller: 7, Number: 8}
	ops := []history.Op{
		{Kind: history.Send, Sender: 1, ID: 1, Streamed: true, Exclusive: true, MostOpen: 2, StoppableBy: "*", Data: "{}"},
		{Kind: history.Append, Seq: 1, Payload: []byte("a"), Author: 3, Strict: true},
		{Kind: history.End, Seq: 1, Failed: true},
		{Kind: history.Edit, Seq: 1, Payload: []byte("b"), IfVersion: 4},
		{Kind: history.SetData, Seq: 1, Payload: []byte("1")},
		{Kind: history.Claim, Seq: 1, Author: 5},
		{Kind: history.Stop, Seq: 1, ID: 1, Author: 5, Screened: true},
		{Kind: history.Stall, Seq: 1},
		{Kind: history.SetCursor},
		{Kind: history.MarkDeletion, ID: history.DeletionFinished, Stamp: stamp},
		{Kind: history.Stay, Stamp: stamp},
	}
	for i := range ops {
		ops[i].Tenant, ops[i].From, ops[i].To = "t", "ann", history.AddressOf(wire.ToGroup, "room")
	}
	return append(ops, history.Op{Kind: history.Index}, history.Op{Kind: history.Trim, Payload: step})
}

// TestFrozenEntry covers what only the log has, and no row.
func TestFrozenEntry(t *testing.T) {
	entry, err := os.ReadFile("../../../../testdata/formats/7/log/store-entry")
	if err != nil {
		t.Fatal(err)
	}
	at, ops, err := decodeOps(nil, entry)
	if err != nil || at.UnixMilli() != 1000 {
		t.Fatalf("the time is %v: %v", at, err)
	}
	if diff := cmp.Diff(opsOfFormat7(t), ops, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	for i := range 256 {
		kind := history.Kind(i)
		logged := history.TraitsOf(kind).Format == history.Format7 && kind != history.Reappend
		if logged && !slices.ContainsFunc(ops, func(o history.Op) bool { return o.Kind == kind }) {
			t.Errorf("the sample lacks kind %d", kind)
		}
	}
}

func TestFrozenPrune(t *testing.T) {
	entry, err := os.ReadFile("../../../../testdata/formats/8/log/store-entry")
	if err != nil {
		t.Fatal(err)
	}
	_, ops, err := decodeOps(nil, entry)
	if err != nil || entry[0] != history.Format8 {
		t.Fatalf("the format is %d: %v", entry[0], err)
	}
	if diff := cmp.Diff([]history.Op{history.Pruning{Leave: 4711}.Op()}, ops, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
