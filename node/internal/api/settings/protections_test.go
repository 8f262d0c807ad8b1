package settings

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func recording(t *testing.T, names ...string) *Protections {
	table := raftfsm.NewFSM(raftfsm.FSMConfig{})
	for i, c := range []raftfsm.Command{
		{Kind: raftfsm.KindInit, ClusterID: 1, Level: raftfsm.MaxFeatureLevel},
		{Kind: raftfsm.KindProtect, Protections: names},
	} {
		data, err := raftfsm.Encode(&c)
		if err != nil {
			t.Fatal(err)
		}
		table.Apply(&raft.Log{Index: uint64(i + 1), Term: 1, Data: data})
	}
	return NewProtections(ProtectionsConfig{Table: table, Log: slog.New(slog.DiscardHandler)})
}

func TestReserving(t *testing.T) {
	p := recording(t, "login-webhook", "holder:shop", "holder:acme/app")
	for user, want := range map[wire.ClientID]string{
		{ID: "shop"}: "holder:shop", {ID: "shops"}: "", {Tenant: "acme", ID: "app"}: "holder:acme/app", {ID: "app"}: "",
		{ID: "login-webhook"}: "",
	} {
		if got := p.Reserving(user); got != want {
			t.Errorf("%s: got %q, want %q", user, got, want)
		}
	}
}

func TestNameThatIsNotRecordedIsReported(t *testing.T) {
	var full []string
	for i := range raftfsm.MaxProtections / 2 {
		full = append(full, fmt.Sprint("holder:", i))
	}
	p := recording(t, full...)
	if hints := p.Hints(); hints != nil {
		t.Errorf("got %q", hints)
	}
	for name, want := range map[string]string{"shop": "the record is full", strings.Repeat("x", 200): "shorter name"} {
		p.NoteHolder(wire.ClientID{ID: name})
		p.dropRecorded()
		if hints := p.Hints(); len(hints) != 1 || !strings.Contains(hints[0], name) || !strings.Contains(hints[0], want) {
			t.Errorf("got %q, want %q", hints, want)
		}
	}
}
