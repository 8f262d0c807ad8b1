package raftfsm

import (
	"bytes"
	"io"
	"os"
	"testing"

	"imroute/mesh/wire"
)

// stampedCommands set something of each kind, or take it back.
func stampedCommands(number uint64, set bool) []*Command {
	ban := &Command{Kind: KindBan, Ban: Ban{Client: wire.ClientID{ID: "eve"}}}
	block := blockCommand(KindBlock, "", "ann", "eve")
	rule := GroupRule{Group: "room", User: "eve", Flags: GroupMuted}
	if !set {
		ban.Kind, block.Kind, rule.Flags, rule.Clear = KindUnban, KindUnblock, 0, GroupMuted
	}
	all := []*Command{ban, block, {Kind: KindGroupRules, GroupRules: []GroupRule{rule}}}
	for _, c := range all {
		c.Stamp = wire.Stamp{Caller: 7, Number: number}
	}
	return all
}

func TestStampsOutlastASnapshot(t *testing.T) {
	d := newFSM(t, 1)
	d.do(&Command{Kind: KindFeatureLevel, Level: DeliveryFeatureLevel})
	before := d.f.Grab()
	for _, c := range stampedCommands(2, false) {
		d.do(c)
	}
	if before.Hash() == d.f.Grab().Hash() {
		t.Error("the hash leaves out the stamps")
	}
	var fresh bytes.Buffer
	if err := d.f.Grab().WriteSnapshot(&fresh); err != nil {
		t.Fatal(err)
	}
	frozen, err := os.ReadFile("../testdata/formats/7/stamps/snapshot")
	if err != nil {
		t.Fatal(err)
	}
	for _, snapshot := range []io.Reader{&fresh, bytes.NewReader(frozen)} {
		table, index, err := readSnapshot(snapshot, 0, MaxFeatureLevel)
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range []int{0, 0, 3} {
			for _, c := range stampedCommands(uint64(i+1), true) {
				index++
				if r := table.Apply(index, 1, c); r.Code != wire.OK || (r.Superseded == 2) != (want == 0) {
					t.Errorf("%s with number %d: %+v", c.Kind, i+1, r)
				}
			}
			if got := len(table.bans) + table.blocks.count + table.groups.Len(); got != want {
				t.Errorf("after number %d, %d things are set, want %d", i+1, got, want)
			}
		}
	}
}

func TestFrozenStampedCommand(t *testing.T) {
	entry, err := os.ReadFile("../testdata/formats/7/log/table-entry")
	if err != nil {
		t.Fatal(err)
	}
	want := stampedCommands(2, true)[0]
	got, err := decode(entry, MaxFeatureLevel)
	if err != nil || got.Kind != want.Kind || got.Ban.Client != want.Ban.Client || got.Stamp != want.Stamp {
		t.Errorf("got %+v: %v", got, err)
	}
}
