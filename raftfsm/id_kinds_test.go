package raftfsm

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/testdata/kit/seed"
)

var sampleIDKinds = IDKinds{
	{Prefix: "device-", Audience: Private, SelfHeld: true, Inherited: true},
	{Prefix: "order-", Inherited: true},
	{Prefix: "order-mail-", Audience: Public, Inherited: true},
}

func applyAll(t *testing.T, table *Table, commands ...*Command) *Table {
	t.Helper()
	for _, c := range commands {
		if r := table.Apply(1, 1, c); r.Code != wire.OK {
			t.Fatalf("%v: %+v", c.Kind, r)
		}
	}
	return table
}

// withIDKinds returns a table with sampleIDKinds, each of which was recorded with other terms first.
func withIDKinds(t *testing.T, level uint32) *Table {
	table := applyAll(t, NewTable(), &Command{Kind: KindInit, ClusterID: 1, Level: level},
		&Command{Kind: KindProtect, Protections: []string{"login-webhook"}})
	removed := IDKind{Prefix: "game-", Audience: Public}
	applyAll(t, table, removed.RecordCommands(level)...)
	for _, k := range slices.Backward(sampleIDKinds) {
		applyAll(t, table, IDKind{Prefix: k.Prefix, Audience: Private, SelfHeld: !k.SelfHeld}.RecordCommands(level)...)
		applyAll(t, table, k.RecordCommands(level)...)
	}
	return applyAll(t, table, removed.RemoveCommand(level))
}

func TestIDKindsAreTheSameAtBothLevels(t *testing.T) {
	for _, level := range []uint32{ProtectionFeatureLevel, ProgramFeatureLevel} {
		table := withIDKinds(t, level)
		if got := table.idKinds(); !slices.Equal(got, sampleIDKinds) {
			t.Errorf("level %d has %v", level, got)
		}
		late := IDKind{Prefix: "room-", Audience: Public, Inherited: true} // proposed before its node saw the new level
		applyAll(t, table, &Command{Kind: KindFeatureLevel, Level: ProgramFeatureLevel})
		applyAll(t, table, late.RecordCommands(ProtectionFeatureLevel)...)
		if got := table.idKinds(); !slices.Equal(got, append(slices.Clone(sampleIDKinds), late)) {
			t.Errorf("raised from level %d, the table has %v", level, got)
		}
		if got := table.Settings.Protections; !slices.Equal(got, []string{"login-webhook"}) {
			t.Errorf("raised from level %d, the protections are %q", level, got)
		}
	}
}

func TestWrongIDKindsAreRefused(t *testing.T) {
	table := withIDKinds(t, ProgramFeatureLevel)
	var tooMany []IDKind
	for i := range MaxIDKinds {
		tooMany = append(tooMany, IDKind{Prefix: fmt.Sprint(i, "-")})
	}
	for _, kinds := range [][]IDKind{tooMany, nil, {{}}, {{Prefix: strings.Repeat("a", 65)}}, {{Prefix: "a", Audience: 3}}} {
		if r := table.Apply(9, 1, &Command{Kind: KindRecordIDKinds, IDKinds: kinds}); r.Code == wire.OK {
			t.Errorf("%.80v is accepted", kinds)
		}
	}
	if !slices.Equal(table.IDKinds, sampleIDKinds) {
		t.Errorf("the table has %v", table.IDKinds)
	}
}

func TestTheLongestPrefixDecides(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 0))
	word := func(most int) string {
		b := make([]byte, 1+random.IntN(most))
		for i := range b {
			b[i] = "ab-"[random.IntN(3)]
		}
		return string(b)
	}
	for range 200 {
		var all IDKinds
		for range random.IntN(20) {
			all = all.with([]IDKind{{Tenant: word(1), Prefix: word(4)}})
		}
		for range 50 {
			id := wire.ClientID{Tenant: word(1), ID: word(5) + []string{"", "/ab"}[random.IntN(2)]}
			var want IDKind
			for _, k := range all {
				if k.Tenant == id.Tenant && strings.HasPrefix(id.ID, k.Prefix) && len(k.Prefix) > len(want.Prefix) {
					want = k
				}
			}
			if got, found := all.Of(id); got != want || found != (want.Prefix != "") {
				t.Fatalf("%v is of the kind %v among %v, want %v", id, got, all, want)
			}
		}
	}
}

var freezeIDKinds = flag.Bool("freeze-id-kinds", false, "write the samples of TestIDKindsAreFrozen")

func TestIDKindsAreFrozen(t *testing.T) {
	frozen := func(name string, present []byte) []byte {
		path := "../testdata/formats/11/kinds/" + name
		if *freezeIDKinds {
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
	for _, kind := range []Kind{KindRecordIDKinds, KindRemoveIDKinds} {
		entry, err := Encode(&Command{Kind: kind, IDKinds: append(slices.Clone(sampleIDKinds), IDKind{Tenant: "acme", Prefix: "a"})})
		if want := frozen(kind.String(), entry); err != nil || !bytes.Equal(entry, want) {
			t.Errorf("%v is written as %x, want %x: %v", kind, entry, want, err)
		}
		if _, err := decode(entry, ProtectionFeatureLevel); !errors.Is(err, ErrTooNew) {
			t.Errorf("release 0.10.0 reads %v with %v", kind, err)
		}
	}
	for _, level := range []uint32{ProtectionFeatureLevel, ProgramFeatureLevel} {
		present := written(t, withIDKinds(t, level))
		for _, snapshot := range [][]byte{present, frozen(fmt.Sprint("snapshot-level", level), present)} {
			table, _, err := readSnapshot(bytes.NewReader(snapshot), 1, MaxFeatureLevel)
			if err != nil || !slices.Equal(table.idKinds(), sampleIDKinds) {
				t.Errorf("a snapshot of level %d has other kinds: %v", level, err)
			}
		}
	}
}
