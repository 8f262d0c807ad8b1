package embedded

import (
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// opsOfFormat7 has each kind and each field that the format has added to the log.
func opsOfFormat7(t *testing.T) []store.Op {
	step, err := wire.Marshal(trimStep{
		Tenant: "t", Conversation: hash{1, 2}, Before: 3, MarksBefore: 4, Recalls: []indexRow{{Place: 5, At: 6}},
	})
	if err != nil {
		t.Fatal(err)
	}
	stamp := wire.Stamp{Caller: 7, Number: 8}
	ops := []store.Op{
		{Kind: store.Send, Sender: 1, ID: 1, Streamed: true, Exclusive: true, MostOpen: 2, StoppableBy: "*", Data: "{}"},
		{Kind: store.Append, Seq: 1, Payload: []byte("a"), Author: 3, Strict: true},
		{Kind: store.End, Seq: 1, Failed: true},
		{Kind: store.Edit, Seq: 1, Payload: []byte("b"), IfVersion: 4},
		{Kind: store.SetData, Seq: 1, Payload: []byte("1")},
		{Kind: store.Claim, Seq: 1, Author: 5},
		{Kind: store.Stop, Seq: 1, ID: 1, Author: 5, Screened: true},
		{Kind: store.Stall, Seq: 1},
		{Kind: store.SetCursor},
		{Kind: store.MarkDeletion, ID: store.DeletionFinished, Stamp: stamp},
		{Kind: store.Stay, Stamp: stamp},
	}
	for i := range ops {
		ops[i].Tenant, ops[i].From, ops[i].To = "t", "ann", store.AddressOf(wire.ToGroup, "room")
	}
	return append(ops, store.Op{Kind: store.Index}, store.Op{Kind: store.Trim, Payload: step})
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
		kind := store.Kind(i)
		logged := store.TraitsOf(kind).Format == store.Format7 && kind != store.Reappend
		if logged && !slices.ContainsFunc(ops, func(o store.Op) bool { return o.Kind == kind }) {
			t.Errorf("the sample lacks kind %d", kind)
		}
	}
}

func TestFrozenEntryOfFormat9(t *testing.T) {
	entry, err := os.ReadFile("../../../../testdata/formats/10/self-made/store-entry")
	if err != nil {
		t.Fatal(err)
	}
	_, ops, err := decodeOps(nil, entry)
	if err != nil || entry[0] != store.Format9 {
		t.Fatalf("the format is %d: %v", entry[0], err)
	}
	want := []store.Op{
		{Kind: store.Join, From: "ann", To: store.AddressOf(wire.ToGroup, "room"), Sender: 7, SelfMade: true},
		{Kind: store.Send, From: "eve", To: store.Address{Name: "lock"}, Sender: 7, ID: 1, Uninvited: true},
	}
	if diff := cmp.Diff(want, ops, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestFrozenEntryWithKeysOfJobs(t *testing.T) {
	const sample = "../../../../testdata/formats/11/job-keys/store-entry"
	job := store.Job{Tenant: "t", To: "order-1", Key: 17, Plain: 18, Digest: wire.Digest(17, []byte("ship"), "{}", nil), Shared: true}.ID()
	room := store.AddressOf(wire.ToGroup, "room")
	want := []store.Op{
		{Kind: store.Send, From: "api", To: store.Address{Name: "order-1"}, Sender: job.Instance, ID: job.Counter, JobKey: job.Job},
		{Kind: store.Leave, From: "ann", To: room, FormerMarks: true},
		{Kind: store.Schedule, From: "ann", To: room, Scheduling: &store.Scheduling{Key: "k", ByJoinHook: true}},
	}
	entry, err := os.ReadFile(sample)
	if err != nil {
		t.Fatal(err)
	}
	_, ops, err := decodeOps(nil, entry)
	if err != nil || entry[0] != store.Format11 {
		t.Fatalf("the format is %d: %v", entry[0], err)
	}
	if diff := cmp.Diff(want, ops, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestFrozenPrune(t *testing.T) {
	entry, err := os.ReadFile("../../../../testdata/formats/8/log/store-entry")
	if err != nil {
		t.Fatal(err)
	}
	_, ops, err := decodeOps(nil, entry)
	if err != nil || entry[0] != store.Format8 {
		t.Fatalf("the format is %d: %v", entry[0], err)
	}
	if diff := cmp.Diff([]store.Op{store.Pruning{Leave: 4711}.Op()}, ops, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Rows, entries of the log and schedules all hold a change in this form.
func TestFrozenChangeWithRelay(t *testing.T) {
	row, err := os.ReadFile("../../../../testdata/formats/10/self-made/relayed-change")
	if err != nil {
		t.Fatal(err)
	}
	var got store.Change
	if err := store.DecodeChange(&got, row); err != nil {
		t.Fatal(err)
	}
	want := store.Op{
		Kind: store.Send, From: "eve", To: store.Address{Name: "lock"}, Sender: 7, ID: 1, Payload: []byte("open"),
		Uninvited: true, Relay: 0xf1f2f3f4f5f6f7f8,
	}
	if diff := cmp.Diff(want, got.Op, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if written := store.AppendRow(nil, &got); !slices.Equal(written, row) {
		t.Errorf("it is now written as %x", written)
	}
}
