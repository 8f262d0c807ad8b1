package raftfsm

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// commands applies commands to a table, at rising indexes.
type commands struct {
	*FSM
	t     *testing.T
	index uint64
}

func newCommands(t *testing.T, settings SettingsChange) *commands {
	c := &commands{FSM: NewFSM(FSMConfig{}), t: t}
	c.want(wire.OK, &Command{Kind: KindInit, ClusterID: 1, Level: MembershipFeatureLevel, Settings: settings})
	return c
}

func (c *commands) want(code wire.Code, cmd *Command) {
	c.t.Helper()
	c.index++
	if r := c.table.Apply(c.index, 1, cmd); r.Code != code {
		c.t.Fatalf("%s of node %v: %s %s, want %s", cmd.Kind, cmd.Node, r.Code, r.Text, code)
	}
}

func (c *commands) join(id wire.NodeID) {
	c.t.Helper()
	c.want(wire.OK, &Command{Kind: KindNodeJoin, Node: id, Name: fmt.Sprint("n", uint64(id))})
}

func TestStoppingEndsWithTheIncarnation(t *testing.T) {
	c := newCommands(t, SettingsChange{})
	is := func(state NodeState, stopping bool) {
		t.Helper()
		if n, _ := c.Node(1); n.State != state || n.Stopping != stopping {
			t.Fatalf("the node is %s, stopping: %t", n.State, n.Stopping)
		}
	}
	c.join(1)
	c.want(wire.OK, &Command{Kind: KindNodeUp, Node: 1, Boot: 1})
	c.want(wire.OK, &Command{Kind: KindNodeStop, Node: 1, Incarnation: 1})
	c.want(wire.OK, &Command{Kind: KindNodeDrain, Node: 1})
	c.want(wire.OK, &Command{Kind: KindNodeDrain, Node: 1, Cancel: true})
	is(Draining, true)
	c.want(wire.OK, &Command{Kind: KindNodeUp, Node: 1, Boot: 2})
	c.want(wire.BadIncarnation, &Command{Kind: KindNodeStop, Node: 1, Incarnation: 1})
	is(Up, false)
	c.want(wire.OK, &Command{Kind: KindNodeStop, Node: 1, Incarnation: 2})
	c.want(wire.OK, &Command{Kind: KindNodeDown, Node: 1, Incarnation: 2})
	is(Down, false)
	c.want(wire.Refused, &Command{Kind: KindNodeRemove, Node: 1, By: 2, Automatic: true, Incarnation: 1})
}

func TestOnlyAnOperatorsRemovalIsFinal(t *testing.T) {
	c := newCommands(t, SettingsChange{RemoveAfter: new(time.Hour)})
	for id := range wire.NodeID(5) {
		c.join(id + 1)
	}
	c.want(wire.OK, &Command{Kind: KindNodeRemove, Node: 1})
	c.want(wire.OK, &Command{Kind: KindNodeRole, Node: 2, Role: RoleRemoved})
	c.want(wire.Refused, &Command{Kind: KindNodeRemove, Node: 2, Automatic: true}) // decided before the operator's
	c.want(wire.OK, &Command{Kind: KindNodeJoin, Node: 7, Name: "n2"})
	c.want(wire.OK, &Command{Kind: KindNodeRemove, Node: 3, Automatic: true})
	c.want(wire.OK, &Command{Kind: KindNodeJoin, Node: 6, Name: "n4"})
	check := func() {
		t.Helper()
		for id, want := range map[wire.NodeID]bool{1: false, 2: false, 3: true, 4: true, 5: false} {
			if got := c.MayReturn(id); got != want {
				t.Errorf("node %v may return: %t", id, got)
			}
		}
	}
	check()
	c.want(wire.Refused, &Command{Kind: KindNodeJoin, Node: 3, Name: "n3"})

	for id := wire.NodeID(100); id < 1100; id++ {
		c.join(id)
		c.want(wire.OK, &Command{Kind: KindNodeRemove, Node: id, Automatic: true})
	}
	check()
	if got := len(c.table.removed); got != 2+automaticKept {
		t.Errorf("the table remembers %d removals", got)
	}
}

func TestFrozenSpare(t *testing.T) {
	c := newCommands(t, SettingsChange{})
	c.join(1)
	spare := &Command{Kind: KindNodeSpare, Node: 1}
	entry, err := Encode(spare)
	frozen, _ := os.ReadFile("../testdata/formats/9/node-spare")
	if err != nil || !bytes.Equal(entry, frozen) {
		t.Fatalf("it is written as %x, want %x: %v", entry, frozen, err)
	}
	if _, err := decode(frozen, MembershipFeatureLevel); !errors.Is(err, ErrTooNew) {
		t.Errorf("release 0.8.0 reads it with %v", err)
	}
	c.want(wire.BadRequest, spare)
	c.want(wire.OK, &Command{Kind: KindFeatureLevel, Level: SpareFeatureLevel})
	c.want(wire.OK, spare)
	c.want(wire.NotMember, &Command{Kind: KindNodeSpare, Node: 2})
	c.want(wire.OK, &Command{Kind: KindNodeUp, Node: 1, Boot: 1})
	table, _, err := readSnapshot(bytes.NewReader(written(t, c.table)), 1, MaxFeatureLevel)
	if err != nil || !table.nodes[1].Spare {
		t.Errorf("the node is no spare after a start and a snapshot: %v", err)
	}
}

func TestFrozenMembership(t *testing.T) {
	c := newCommands(t, SettingsChange{RemoveAfter: new(15 * time.Minute), AutoRebalance: new(true)})
	c.join(1)
	c.join(2)
	up := &Command{Kind: KindNodeUp, Node: 1, Boot: 1, Zone: "eu-1a"}
	stop := &Command{Kind: KindNodeStop, Node: 1, Incarnation: 1}
	remove := &Command{Kind: KindNodeRemove, Node: 2, By: 1, Automatic: true}
	frozen := func(name string, written []byte) []byte {
		t.Helper()
		b, err := os.ReadFile("../testdata/formats/8/membership/" + name)
		if err != nil || !bytes.Equal(b, written) {
			t.Fatalf("%s is written as %x, want %x: %v", name, written, b, err)
		}
		return b
	}
	for _, cmd := range []*Command{up, stop, remove} {
		c.want(wire.OK, cmd)
		entry, err := Encode(cmd)
		if _, old := decode(frozen(cmd.Kind.String(), entry), ReplayFeatureLevel); err != nil || !errors.Is(old, ErrTooNew) {
			t.Errorf("%s: %v; release 0.7.0 reads it with %v", cmd.Kind, err, old)
		}
	}
	table, _, err := readSnapshot(bytes.NewReader(frozen("snapshot", written(t, c.table))), 1, MembershipFeatureLevel)
	if err != nil {
		t.Fatal(err)
	}
	n, s := table.nodes[1], table.Settings
	if n.Zone != "eu-1a" || !n.Stopping || s.RemoveAfter != 15*time.Minute || !s.AutoRebalance || !slices.Equal(table.Automatic, []wire.NodeID{2}) {
		t.Errorf("the snapshot is read as %+v, %+v, %v", n.Node, s, table.Automatic)
	}
}
