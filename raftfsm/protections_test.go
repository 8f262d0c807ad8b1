package raftfsm

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"

	"imroute/mesh/wire"
)

var protectionCommands = []*Command{
	{Kind: KindProtect, Protections: []string{"login-webhook", "kind:room-*", "join-webhook", "login-webhook"}},
	{Kind: KindUnprotect, Protections: []string{"join-webhook", "never-recorded"}},
}

var recordedProtections = []string{"kind:room-*", "login-webhook"}

func withProtections(t *testing.T) *Table {
	table := NewTable()
	found := &Command{Kind: KindInit, ClusterID: 1, Level: ProtectionFeatureLevel}
	for i, c := range slices.Concat([]*Command{found}, protectionCommands, protectionCommands) {
		if r := table.Apply(uint64(i+1), 1, c); r.Code != wire.OK {
			t.Fatalf("%v: %+v", c.Kind, r)
		}
	}
	return table
}

func TestProtections(t *testing.T) {
	table := withProtections(t)
	tooMany := &Command{Kind: KindProtect}
	for i := range MaxProtections {
		tooMany.Protections = append(tooMany.Protections, fmt.Sprintf("kind:%d-*", i))
	}
	for _, c := range []*Command{tooMany, {Kind: KindProtect}, {Kind: KindProtect, Protections: []string{""}}} {
		if r := table.Apply(9, 1, c); r.Code == wire.OK {
			t.Errorf("%d names are accepted", len(c.Protections))
		}
	}
	if got := table.Settings.Protections; !slices.Equal(got, recordedProtections) {
		t.Errorf("the table has %q, want %q", got, recordedProtections)
	}
}

var freezeProtections = flag.Bool("freeze-protections", false, "write the samples of TestProtectionsAreFrozen")

func TestProtectionsAreFrozen(t *testing.T) {
	frozen := func(name string, present []byte) []byte {
		path := "../testdata/formats/10/protections/" + name
		if *freezeProtections {
			if err := os.WriteFile(path, present, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for _, c := range protectionCommands {
		entry, err := Encode(c)
		if want := frozen(c.Kind.String(), entry); err != nil || !bytes.Equal(entry, want) {
			t.Errorf("%v is written as %x, want %x: %v", c.Kind, entry, want, err)
		}
		if _, err := decode(entry, PrivateFeatureLevel); !errors.Is(err, ErrTooNew) {
			t.Errorf("release 0.9.0 reads %v with %v", c.Kind, err)
		}
	}
	present := written(t, withProtections(t))
	for _, snapshot := range [][]byte{present, frozen("snapshot", present)} {
		table, _, err := readSnapshot(bytes.NewReader(snapshot), 1, MaxFeatureLevel)
		if err != nil || !slices.Equal(table.Settings.Protections, recordedProtections) {
			t.Errorf("the snapshot has other protections: %v", err)
		}
	}
}
