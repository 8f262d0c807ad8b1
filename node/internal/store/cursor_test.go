package store

import (
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"testing"

	"imroute/mesh/wire"
)

// TestFrozenCursor: a cursor is written as the sample has it. The Python tests read it back from both stores.
func TestFrozenCursor(t *testing.T) {
	sample, err := os.ReadFile("../../../testdata/formats/7/cursor/note.json")
	if err != nil {
		t.Fatal(err)
	}
	var want HeldAttribute[string]
	if err := json.Unmarshal(sample, &want); err != nil {
		t.Fatal(err)
	}
	op := CursorOp(wire.ClientID{ID: "search"}, new(uint64(1798284200365015)))
	conversation := func(_, _ string, _ Address) string { return "conversation" }
	d := NewTxn([]Op{op}, conversation, func(_, user string) string { return user })
	d.Apply(0)
	got := slices.Collect(d.Written())
	if len(got) != 1 || got[0].Namespace != want.Namespace || !reflect.DeepEqual(got[0].Attribute, want.Attribute) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if len(d.Fresh) != 0 {
		t.Error("a cursor must not wake the readers of the feed")
	}
}
