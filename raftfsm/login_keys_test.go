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

// sign adds a member whose login key begins with its id, and whose tokens expire by a time. 0: it signs none.
func (c *commands) sign(id wire.NodeID, until int64) {
	c.t.Helper()
	keys := wire.NodeKeys{Mesh: wire.Key{1}, Login: wire.Key{byte(id)}}
	c.want(wire.OK, &Command{Kind: KindNodeJoin, Node: id, Name: fmt.Sprint("n", uint64(id)), Keys: keys})
	if until != 0 {
		c.want(wire.OK, &Command{Kind: KindNodeSigns, Node: id, ExpiresUnix: until})
	}
}

func (c *commands) hasKeysOf(want ...byte) {
	c.t.Helper()
	var got []byte
	for id := byte(1); id < 10; id++ {
		if _, ok := c.LoginKey([]byte{id}); ok {
			got = append(got, id)
		}
	}
	if !bytes.Equal(got, want) {
		c.t.Fatalf("the table has the login keys of %v, want %v", got, want)
	}
}

// withFormerKeys has the former members 1 to 6, of which 1 is from before the feature level.
func withFormerKeys(t *testing.T) *commands {
	c := newCommands(t, SettingsChange{})
	c.sign(1, 0)
	c.want(wire.BadRequest, &Command{Kind: KindNodeSigns, Node: 1, ExpiresUnix: 1})
	c.want(wire.OK, &Command{Kind: KindFeatureLevel, Level: PrivateFeatureLevel})
	c.sign(2, 200)
	c.want(wire.OK, &Command{Kind: KindNodeSigns, Node: 2, ExpiresUnix: 50})
	c.sign(3, 100)
	c.sign(4, 0)
	c.sign(5, 300)
	c.sign(6, 300)
	c.want(wire.OK, &Command{Kind: KindNodeRole, Node: 5, Role: RoleRemoved})
	for id := range wire.NodeID(5) {
		c.want(wire.OK, &Command{Kind: KindNodeRemove, Node: id + 1, Automatic: id == 2})
	}
	c.want(wire.OK, &Command{Kind: KindNodeJoin, Node: 16, Name: "n6"})
	return c
}

func TestLoginKeysOutliveTheirNodes(t *testing.T) {
	c := withFormerKeys(t)
	c.hasKeysOf(1, 2, 3, 6)
	c.want(wire.OK, &Command{Kind: KindFormerKeysEnd, ExpiresUnix: 100})
	c.hasKeysOf(1, 2, 6)
	c.want(wire.OK, &Command{Kind: KindFormerKeysDate, ExpiresUnix: 150})
	c.want(wire.OK, &Command{Kind: KindFormerKeysEnd, ExpiresUnix: 150})
	c.hasKeysOf(2, 6)
	c.want(wire.OK, &Command{Kind: KindFormerKeysEnd, Node: 6})
	c.hasKeysOf(2)
	c.want(wire.OK, &Command{Kind: KindRotate, Secret: ClientKey})
	c.hasKeysOf()
}

func TestRestoredLoginKeysComeLast(t *testing.T) {
	c := newCommands(t, SettingsChange{})
	c.want(wire.OK, &Command{Kind: KindFeatureLevel, Level: PrivateFeatureLevel})
	c.want(wire.OK, &Command{Kind: KindSetSettings, Settings: SettingsChange{LoginKeys: []wire.Key{{2}, {1}}}})
	c.sign(3, 0)
	if got := c.LoginKeys(); !slices.Equal(got, []wire.Key{{3}, {2}, {1}}) {
		t.Errorf("the keys are %v", got)
	}
}

func TestFormerKeysAreBounded(t *testing.T) {
	c := withFormerKeys(t)
	var many []FormerKey
	for i := range MaxFormerKeys - 3 {
		many = append(many, FormerKey{Node: wire.NodeID(100 + i), Name: string(bytes.Repeat([]byte("n"), MaxName)), SignedUntil: 1000})
	}
	for _, cmd := range FormerKeyCommands(many) {
		c.want(wire.OK, cmd)
	}
	c.hasKeysOf(1, 2, 6)
	var snapshot bytes.Buffer
	if err := c.table.Grab(1).WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	if read, _, err := readSnapshot(&snapshot, 1, MaxFeatureLevel); err != nil || read.Hash() != c.table.Hash() {
		t.Fatalf("the snapshot has another table: %v", err)
	}
}

var freezeFormerKeys = flag.Bool("freeze-former-keys", false, "write the sample of TestFormerKeysAreFrozen")

func TestFormerKeysAreFrozen(t *testing.T) {
	const sample = "../testdata/formats/9/former-keys/snapshot"
	if *freezeFormerKeys {
		var b bytes.Buffer
		if err := withFormerKeys(t).table.Grab(1).WriteSnapshot(&b); err != nil || os.WriteFile(sample, b.Bytes(), 0o644) != nil {
			t.Fatal("the sample was not written", err)
		}
	}
	frozen, err := os.ReadFile(sample)
	if err != nil {
		t.Fatal(err)
	}
	table, _, err := readSnapshot(bytes.NewReader(frozen), 1, MaxFeatureLevel)
	want := []FormerKey{{1, "n1", wire.Key{1}, Unrecorded}, {6, "n6", wire.Key{6}, 300}, {2, "n2", wire.Key{2}, 200}, {3, "n3", wire.Key{3}, 100}}
	if err != nil || !slices.Equal(table.formerKeys, want) {
		t.Fatalf("the sample has other keys: %v", err)
	}
}

func TestEntriesForLoginKeysAreFrozen(t *testing.T) {
	for _, c := range []*Command{
		{Kind: KindNodeSigns, Node: 3, ExpiresUnix: 7},
		{Kind: KindFormerKeys, FormerKeys: []FormerKey{{3, "n3", wire.Key{3}, 7}}},
		{Kind: KindFormerKeysEnd, Node: 3},
		{Kind: KindFormerKeysDate, ExpiresUnix: 7},
	} {
		entry, err := Encode(c)
		frozen, _ := os.ReadFile("../testdata/formats/9/former-keys/" + c.Kind.String())
		if err != nil || !bytes.Equal(entry, frozen) {
			t.Errorf("%v is written as %x, want %x: %v", c.Kind, entry, frozen, err)
		}
		if _, err := decode(frozen, MembershipFeatureLevel); !errors.Is(err, ErrTooNew) {
			t.Errorf("release 0.8.0 reads %v with %v", c.Kind, err)
		}
	}
}
