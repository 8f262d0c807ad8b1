package raftfsm

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func blockCommand(kind Kind, tenant, user string, others ...string) *Command {
	return &Command{Kind: kind, Blocks: []BlockList{{wire.ClientID{Tenant: tenant, ID: user}, others}}}
}

func fsmWithBlocks(t *testing.T) *fsmDriver {
	d := newFSM(t, 1)
	d.do(&Command{Kind: KindFeatureLevel, Level: RevisionFeatureLevel})
	return d
}

func TestBlocksCoverDevicesInOneDirection(t *testing.T) {
	d := fsmWithBlocks(t)
	d.do(blockCommand(KindBlock, "acme", "ann", "eve", "bob"))
	d.do(blockCommand(KindBlock, "acme", "ann", "bob"))
	before := d.f.Grab()
	d.do(blockCommand(KindUnblock, "acme", "ann", "eve"))
	for _, c := range []struct {
		tenant, client, other string
		want                  bool
	}{
		{"acme", "ann", "bob", true},
		{"acme", "ann/phone", "bob/web", true},
		{"acme", "ann", "bobby", false},
		{"acme", "ann", "eve", false},
		{"acme", "bob", "ann", false},
		{"", "ann", "bob", false},
	} {
		if got := d.f.Blocks(wire.ClientID{Tenant: c.tenant, ID: c.client}, c.other); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
	if got := before.BlockLists(); len(got) != 1 || !slices.Equal(got[0].Blocked, []string{"bob", "eve"}) {
		t.Errorf("a view changed afterwards: %v", got)
	}
	if before.Hash() == d.f.Grab().Hash() {
		t.Error("the hash does not see blocks")
	}
	if n := testing.AllocsPerRun(10, func() { d.f.Blocks(wire.ClientID{Tenant: "acme", ID: "ann/phone"}, "bob/web") }); n != 0 {
		t.Errorf("a look-up allocates %v times", n)
	}
	d.do(blockCommand(KindUnblock, "acme", "ann"))
	if d.f.HasBlocks() {
		t.Error("the list was not removed")
	}
}

func TestWrongBlocksAreRefused(t *testing.T) {
	if err := blockCommand(KindBlock, "", "ann", "bob").check(BackupFeatureLevel, MaxFeatureLevel); err == nil {
		t.Error("nodes of the last release would get a block")
	}
	for want, c := range map[string]*Command{
		"device":     blockCommand(KindBlock, "", "ann", "bob/web"),
		"themselves": blockCommand(KindBlock, "", "ann", "ann"),
		"empty":      blockCommand(KindBlock, "", "ann", ""),
		"no user":    {Kind: KindUnblock},
	} {
		if err := c.check(MaxFeatureLevel, MaxFeatureLevel); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestLimitsOfBlocks(t *testing.T) {
	d := fsmWithBlocks(t)
	longest := make([]string, MaxBlocked)
	for i := range longest {
		longest[i] = fmt.Sprintf("%0*d", wire.MaxClientID, i)
	}
	for _, user := range []string{"ann", "bob", "eve"} {
		if r := d.do(blockCommand(KindBlock, "", user, longest...)); r.Code != wire.OK {
			t.Fatal(r)
		}
	}
	table := d.f.table
	if r := table.Apply(100, 1, blockCommand(KindBlock, "", "ann", longest[0])); r.Code != wire.OK {
		t.Errorf("a repeated block in a full list: %+v", r)
	}
	if r := table.Apply(101, 1, blockCommand(KindBlock, "", "ann", "one-more")); r.Code != wire.Refused {
		t.Errorf("above the limit of a user: %+v", r)
	}
	if restored(t, table).Hash() != table.Hash() {
		t.Error("full lists do not survive a snapshot")
	}
	table.blocks.count = MaxBlocks - 1
	for i, want := range []wire.Code{wire.OK, wire.Refused} {
		if r := table.Apply(102, 1, blockCommand(KindBlock, "", "dan", longest[i])); r.Code != want {
			t.Errorf("at the limit of the cluster: %+v, want %s", r, want)
		}
	}
}

func TestFrozenBlocks(t *testing.T) {
	read := func(name string) []byte {
		b, err := os.ReadFile("../testdata/formats/3/blocks/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	f := NewFSM(FSMConfig{})
	if err := f.Restore(io.NopCloser(bytes.NewReader(read("snapshot")))); err != nil {
		t.Fatal(err)
	}
	want := blockCommand(KindBlock, "acme", "ann", "bob", "größe")
	if got := f.Grab().BlockLists(); !reflect.DeepEqual(got, want.Blocks) || !f.HasBlocks() {
		t.Errorf("the snapshot has %v", got)
	}
	if got, err := f.Decode(read("entry")); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the entry is %+v: %v", got, err)
	}
}
