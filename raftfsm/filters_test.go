package raftfsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func level9(n int) *driver {
	d := cluster(n)
	d.do(&Command{Kind: KindFeatureLevel, Level: FilterFeatureLevel})
	return d
}

func subscription(name string) wire.Topic {
	if strings.Contains(name, wire.BeforeShare) {
		return wire.Topic{Tenant: "t", Kind: wire.TopicShare, Name: name}
	}
	return wire.Topic{Tenant: "t", Kind: wire.TopicFilter, Name: name}
}

// The lists always are what the live rows say, also in a table that comes from a snapshot.
func TestFiltersFollowTheRows(t *testing.T) {
	names := []string{"x+:a/+", "x+:b/+", "#:#", ":a*g", ":a*h", "x+:a/+*g"}
	r := rand.New(rand.NewPCG(3, 4))
	d := level9(3)
	for step := range 500 {
		node := wire.NodeID(1 + r.IntN(3))
		if r.IntN(20) == 0 {
			d.do(&Command{Kind: KindNodeUp, Node: node, Boot: wire.Boot(10 + step)})
		} else {
			d.batch(node, Op{Kind: []OpKind{Join, Leave, Leave}[r.IntN(3)], Topic: subscription(names[r.IntN(len(names))])})
		}
		var shapes, shares []string
		for _, name := range names {
			if len(d.t.Holders(subscription(name), nil)) == 0 {
				continue
			}
			shapes = append(shapes, name[:strings.Index(name, ":")])
			if strings.HasPrefix(name, ":a*") {
				shares = append(shares, name)
			}
		}
		slices.Sort(shapes)
		shapes = slices.Compact(shapes)
		for _, table := range []*Table{d.t, restored(t, d.t)} {
			f := table.filters.lists
			if !slices.Equal(f.Shapes("t"), shapes) || !slices.Equal(f.Shares("t", ":a"), shares) || f.Shapes("") != nil {
				t.Fatalf("step %d: %q and %q, want %q and %q", step, f.Shapes("t"), f.Shares("t", ":a"), shapes, shares)
			}
			if (f == nil) != (len(shapes) == 0) {
				t.Fatalf("step %d: %v with shapes %q", step, f, shapes)
			}
		}
	}
}

func TestLimitsOfFilters(t *testing.T) {
	for form, most := range map[string]int{"%d:a": MaxShapes, ":a*%d": MaxShares} {
		d := level9(2)
		join := func(node wire.NodeID, i int) OpCode {
			return d.batch(node, Op{Kind: Join, Topic: subscription(fmt.Sprintf(form, i))}).Ops[0].Code
		}
		for i := range 4 * most {
			if code := join(1, i); (code == OpOK) != (i < most) {
				t.Fatalf("%s: number %d is %s", form, i, code)
			}
		}
		if join(2, 0) != OpOK || join(2, most) != OpOverloaded {
			t.Errorf("%s: another node must share the limit", form)
		}
		d.do(&Command{Kind: KindNodeUp, Node: 1, Boot: 100})
		if code := join(2, most); code != OpOK {
			t.Errorf("%s: %s after the end of the holder", form, code)
		}
	}
}

func TestFiltersNeedTheirLevel(t *testing.T) {
	for _, c := range []*Command{
		{Kind: KindBatch, Node: 1, Incarnation: 1, Seq: 1, Ops: []Op{{Kind: Join, Topic: subscription("#:#")}}},
		{Kind: KindNodeUp, Node: 1, Boot: 1, Addrs: wire.Addrs{MQTT: "host:1883"}},
	} {
		if c.check(RevisionFeatureLevel, MaxFeatureLevel) == nil || c.check(FilterFeatureLevel, MaxFeatureLevel) != nil {
			t.Errorf("%+v needs level %d", c, c.needs())
		}
	}
}

var frozenFilters = []Op{{Kind: Join, Topic: subscription("x+:a/+")}, {Kind: Join, Topic: subscription("#:#*g")}}

func TestFrozenFilters(t *testing.T) {
	read := func(name string) []byte {
		b, err := os.ReadFile("../testdata/formats/4/filters/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	entry, err := decode(read("entry"), MaxFeatureLevel)
	if err != nil || !slices.Equal(entry.Ops, frozenFilters) {
		t.Errorf("%+v, %v", entry, err)
	}
	table, _, err := readSnapshot(bytes.NewReader(read("snapshot")), 0, MaxFeatureLevel)
	if err != nil {
		t.Fatal(err)
	}
	f := table.filters.lists
	if got := fmt.Sprint(f.Shapes("t"), f.Shares("t", "#:#"), table.nodes[1].Addrs.MQTT); got != "[# x+] [#:#*g]host:1883" {
		t.Error(got)
	}
	if _, _, err := readSnapshot(bytes.NewReader(read("snapshot")), 0, RevisionFeatureLevel); err == nil {
		t.Error("a program of level 8 has read the snapshot")
	}
}
