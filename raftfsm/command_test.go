package raftfsm

import (
	"encoding/binary"
	"errors"
	"reflect"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func sampleCommands() []*Command {
	return []*Command{
		{Kind: KindInit, ClusterID: 1, CACert: []byte("x"), Settings: SettingsChange{Duplicate: new(DuplicateReject), Voters: new(uint32(5))}},
		{Kind: KindNoop},
		{Kind: KindNodeJoin, Node: 1, Name: "n1", Addrs: wire.Addrs{Mesh: "a:1", Admin: "b:1"}, Version: "v1"},
		{Kind: KindNodeUp, Node: 1, Boot: 3},
		{Kind: KindNodeExpire, Node: 1, Incarnation: 2, Term: 7},
		{Kind: KindNodeDrain, Node: 1, Cancel: true},
		{Kind: KindNodeRemove, Node: 1, By: 2},
		{Kind: KindBatch, Node: 1, Incarnation: 1, Seq: 1, Ops: []Op{
			{Kind: Register, Client: wire.ClientID{Tenant: "t", ID: "u/d"}, Session: wire.SessionID{Instance: 1, Attempt: 2}, Fenced: 9},
			{Kind: Unregister, Client: wire.ClientID{ID: "u"}, Epoch: 8},
		}},
		{Kind: KindTokenCreate, ID: "k", Hash: []byte{1}, ExpiresUnix: 5},
		{Kind: KindTokenCreate, ID: "l", Hash: []byte{1}, ExpiresUnix: 5, Uses: 1, Name: "n2", Role: RoleNonVoter},
		{Kind: KindNodeJoin, Node: 2, Name: "n2", ID: "l"},
		{Kind: KindBatch, Node: 1, Incarnation: 1, Seq: 1, Ops: []Op{
			{Kind: Join, Topic: wire.Topic{Tenant: "t", Kind: wire.TopicGroup, Name: "g/1"}},
			{Kind: Leave, Topic: wire.Topic{Kind: wire.TopicService, Name: "s"}},
			{Kind: Unregister, Client: wire.ClientID{ID: "u"}, Epoch: 8},
		}},
		{Kind: KindInit, ClusterID: 1, Level: 2, Settings: SettingsChange{OnePerClass: new(true)}},
		{Kind: KindSetSettings, Settings: SettingsChange{OnePerClass: new(true), Voters: new(uint32(3))}},
		{Kind: KindSetSettings, Settings: SettingsChange{LoginKeys: []wire.Key{{1}, {2}}}},
		{Kind: KindTokenRevoke, ID: "k"},
		{Kind: KindSetSettings, Settings: SettingsChange{Voters: new(uint32(3))}},
		{Kind: KindFeatureLevel, Level: 1},
		{Kind: KindRecover, Generation: 2},
		{Kind: KindNodeJoin, Node: 1, Name: "n1", Keys: wire.NodeKeys{Mesh: wire.Key{1}}},
		{Kind: KindRotate, Secret: ClientKey},
		{Kind: KindRotate, Secret: CAKey, CACert: []byte("pem")},
		{Kind: KindNodeKeys, Node: 1, Keys: wire.NodeKeys{Mesh: wire.Key{1}, Admin: wire.Key{2}, Login: wire.Key{3}}},
		{Kind: KindBan, Ban: Ban{Client: wire.ClientID{Tenant: "t", ID: "u"}, EndsUnix: 7, Reason: "spam"}},
		{Kind: KindUnban, Ban: Ban{Client: wire.ClientID{ID: "u/d"}}},
		{Kind: KindBansEnd, ExpiresUnix: 7},
		{Kind: KindGroupRules, GroupRules: []GroupRule{{Tenant: "t", Group: "g", User: "u", Flags: GroupMuted, Clear: GroupWriter}}},
		{Kind: KindInit, ClusterID: 1, Level: 4, HashKey: 5},
		{Kind: KindNodeSigns, Node: 1, ExpiresUnix: 7},
		{Kind: KindFormerKeys, FormerKeys: []FormerKey{{Node: 3, Name: "n3", Key: wire.Key{3}, SignedUntil: 7}}},
		{Kind: KindFormerKeysDate, ExpiresUnix: 7},
		{Kind: KindFormerKeysEnd, Node: 3},
		{Kind: KindProtect, Protections: []string{"login-webhook"}},
		{Kind: KindUnprotect, Protections: []string{"login-webhook"}},
	}
}

func TestCommandRoundTrip(t *testing.T) {
	for _, c := range sampleCommands() {
		b, err := Encode(c)
		if err != nil {
			t.Fatal(err)
		}
		got, err := decode(b, MaxFeatureLevel)
		if err != nil || !reflect.DeepEqual(got, c) {
			t.Fatalf("%+v became %+v, %v", c, got, err)
		}
		level, want := uint32(b[1])<<8|uint32(b[2]), got.needs()
		if err := got.check(level, MaxFeatureLevel); err != nil || level != want {
			t.Fatalf("level %d, needs %d: %v", level, want, err)
		}
		if _, err := decode(b, level-1); !errors.Is(err, ErrTooNew) {
			t.Fatalf("%s of level %d, read by a program that knows less: %v", c.Kind, level, err)
		}
		if c.Kind != KindInit && level > BaseFeatureLevel {
			if err := got.check(level-1, MaxFeatureLevel); err == nil || !strings.Contains(err.Error(), "cluster upgrade") {
				t.Fatalf("%s of level %d below it: %v", c.Kind, level, err)
			}
		}
		for i := range b {
			for bit := range 8 {
				b[i] ^= 1 << bit
				if _, err := decode(b, MaxFeatureLevel); err == nil {
					t.Fatalf("%s: bit %d of byte %d flipped, not noticed", c.Kind, bit, i)
				}
				b[i] ^= 1 << bit
			}
			if _, err := decode(b[:i], MaxFeatureLevel); err == nil {
				t.Fatalf("%s: cut to %d bytes, not noticed", c.Kind, i)
			}
		}
	}
}

func TestDecodeTooNew(t *testing.T) {
	b, _ := Encode(&Command{Kind: KindNoop})
	binary.BigEndian.PutUint16(b[1:], uint16(MaxFeatureLevel+1))
	binary.BigEndian.PutUint32(b[3:], commandCRC(b))
	for _, b := range [][]byte{b, append([]byte{commandVersion + 1}, b[1:]...)} {
		if _, err := decode(b, MaxFeatureLevel); !errors.Is(err, ErrTooNew) {
			t.Fatal(err)
		}
	}
	for _, c := range []*Command{
		{Kind: 200},
		{Kind: KindFeatureLevel, Level: MaxFeatureLevel + 1},
		{Kind: KindSetSettings, Settings: SettingsChange{Duplicate: new(DuplicatePolicy(9))}},
		{Kind: KindInit, ClusterID: 1, Level: MaxFeatureLevel + 1},
		{Kind: KindBatch, Node: 1, Incarnation: 1, Seq: 1, Ops: []Op{{Kind: 9, Client: wire.ClientID{ID: "a"}}}},
		{Kind: KindBatch, Node: 1, Incarnation: 1, Seq: 1, Ops: []Op{{Kind: Join, Topic: wire.Topic{Kind: wire.TopicShare + 1, Name: "a"}}}},
	} {
		b, err := Encode(c)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := decode(b, MaxFeatureLevel); !errors.Is(err, ErrTooNew) {
			t.Fatalf("%+v: %v", c, err)
		}
	}
}

func TestCheck(t *testing.T) {
	batch := func(f func(*Command)) *Command {
		c := &Command{Kind: KindBatch, Node: 1, Incarnation: 1, Seq: 1, Ops: []Op{reg("a")}}
		f(c)
		return c
	}
	for _, c := range []struct {
		c    *Command
		want string
	}{
		{&Command{}, "kind"},
		{&Command{Kind: KindInit}, "cluster id"},
		{&Command{Kind: KindInit, ClusterID: 1, Settings: SettingsChange{Voters: new(uint32(4))}}, "voters"},
		{&Command{Kind: KindNodeJoin, Name: "a"}, "node id"},
		{&Command{Kind: KindNodeJoin, Node: 1, Name: "a b"}, "name"},
		{&Command{Kind: KindNodeJoin, Node: 1, Name: "a", Addrs: wire.Addrs{Mesh: strings.Repeat("x", 300)}}, "address"},
		{&Command{Kind: KindNodeUp, Node: 1}, "boot"},
		{&Command{Kind: KindNodeExpire, Node: 1, Incarnation: 1}, "term"},
		{batch(func(c *Command) { c.Seq = 0 }), "sequence"},
		{batch(func(c *Command) { c.Ops = nil }), "ops"},
		{batch(func(c *Command) { c.Ops = make([]Op, MaxOps+1) }), ""},
		{batch(func(c *Command) { c.Ops[0].Client.ID = "a*" }), "'*'"},
		{batch(func(c *Command) { c.Ops[0].Client.ID = strings.Repeat("x", 256) }), "256"},
		{batch(func(c *Command) { c.Ops[0].Topic = wire.Topic{Kind: wire.TopicGroup, Name: "g"} }), "no topic"},
		{batch(func(c *Command) { c.Ops[0].Kind = Join }), "no client"},
		{batch(func(c *Command) { c.Ops[0] = Op{Kind: Leave, Topic: wire.Topic{Name: "g"}} }), "want 1 to 255"},
		{batch(func(c *Command) { c.Ops[0] = Op{Kind: Join, Topic: wire.Topic{Kind: wire.TopicGroup}} }), "want 1 to 255"},
		{batch(func(c *Command) {
			c.Ops[0] = Op{Kind: Join, Topic: wire.Topic{Kind: wire.TopicGroup, Name: strings.Repeat("x", 256)}}
		}), "256"},
		{batch(func(c *Command) { c.Ops[0] = Op{Kind: Join, Topic: wire.Topic{Kind: wire.TopicGroup, Name: "a*"}} }), "'*'"},
		{&Command{Kind: KindInit, ClusterID: 1, Settings: SettingsChange{OnePerClass: new(true)}}, "feature level"},
		{&Command{Kind: KindInit, ClusterID: 1, Level: 3, HashKey: 5}, "feature level"},
		{&Command{Kind: KindTokenCreate, ID: "k"}, "hash"},
		{&Command{Kind: KindTokenRevoke}, "token id"},
		{&Command{Kind: KindFeatureLevel}, "feature level"},
		{&Command{Kind: KindRecover}, "generation"},
	} {
		if err := c.c.check(MaxFeatureLevel, MaxFeatureLevel); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v, want something about %q", c.c, err, c.want)
		}
		// The table must stay consistent even if a faulty leader proposes invalid commands.
		d := cluster(1)
		before := d.t.Hash()
		if c.c.Kind != 0 && c.want != "'*'" {
			if r := d.do(c.c); r.Code == wire.OK || d.t.Hash() != before {
				t.Errorf("%+v was applied: %+v", c.c, r)
			}
		}
	}
	if err := (&Command{Kind: KindNoop}).check(0, MaxFeatureLevel); err == nil {
		t.Error("a command above the agreed level passed")
	}
}

func TestResultRoundTrip(t *testing.T) {
	d := cluster(2)
	d.batch(1, reg("a"))
	for _, r := range []Result{d.batch(2, reg("a"), reg("b")), d.do(&Command{Kind: KindNodeUp, Node: 2, Boot: 1}), d.do(&Command{Kind: KindNodeUp, Node: 7, Boot: 1})} {
		b, err := r.Encode()
		if err != nil {
			t.Fatal(err)
		}
		got, err := DecodeResult(b)
		if err != nil || !reflect.DeepEqual(got, r) {
			t.Fatalf("%+v became %+v, %v", r, got, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, c := range sampleCommands() {
		b, _ := Encode(c)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		sealed := append([]byte(nil), b...)
		if len(sealed) > commandHeader {
			binary.BigEndian.PutUint32(sealed[3:], commandCRC(sealed))
		}
		for _, b := range [][]byte{b, sealed} {
			c, err := decode(b, MaxFeatureLevel)
			if err != nil {
				if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrTooNew) {
					t.Fatalf("neither damaged nor too new: %v", err)
				}
				continue
			}
			_ = c.check(BaseFeatureLevel, MaxFeatureLevel)
			for _, level := range []uint32{BaseFeatureLevel, MaxFeatureLevel} {
				d := cluster(1) // every decoded command must be safe to apply
				d.do(&Command{Kind: KindFeatureLevel, Level: level})
				d.do(c)
				if err := invariants(d.t); err != nil {
					t.Fatal(err)
				}
			}
			again, err := Encode(c)
			if err != nil {
				continue // canonical form may be longer than the limit
			}
			if e, err := decode(again, MaxFeatureLevel); err != nil || !reflect.DeepEqual(c, e) {
				t.Fatalf("%+v became %+v, %v", c, e, err)
			}
		}
	})
}

func FuzzDecodeResult(f *testing.F) {
	b, _ := Result{Code: wire.OK, Index: 3, Ops: []OpResult{{Code: OpHeld, Epoch: 4}}}.Encode()
	f.Add(b)
	f.Fuzz(func(_ *testing.T, b []byte) { _, _ = DecodeResult(b) })
}
