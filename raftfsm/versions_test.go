package raftfsm

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func banOf(id string) *Command {
	return &Command{Kind: KindBan, Ban: Ban{Client: wire.ClientID{ID: id}}}
}

// withVersions returns a table at VersionsFeatureLevel whose node 1 is up.
func withVersions(t *testing.T) *commands {
	c := newCommands(t, SettingsChange{})
	c.join(1)
	c.want(wire.OK, &Command{Kind: KindFeatureLevel, Level: VersionsFeatureLevel})
	c.want(wire.OK, &Command{Kind: KindNodeUp, Node: 1, Boot: 1})
	return c
}

func TestVersionsOfCopies(t *testing.T) {
	a, b := withVersions(t), withVersions(t)
	expect := func(when string, aHasB, bHasA bool) {
		t.Helper()
		if x, y := a.table.Versions, b.table.Versions; x.Include(y) != aHasB || y.Include(x) != bHasA {
			t.Errorf("%s: %x and %x", when, x, y)
		}
	}
	if len(a.table.Versions) == 0 {
		t.Error("a table from before the level counts as unchanged")
	}
	b.join(2)
	b.want(wire.OK, &Command{Kind: KindSetSettings, Settings: SettingsChange{Database: true}})
	expect("after changes that are not durable", true, true)
	a.want(wire.OK, banOf("eve"))
	expect("after a ban", true, false)
	a.want(wire.OK, &Command{Kind: KindUnban, Ban: banOf("eve").Ban})
	expect("after its end", true, false)
	for boot := range wire.Boot(MaxVersions - 2) {
		a.want(wire.OK, &Command{Kind: KindNodeUp, Node: 1, Boot: 2 + boot})
		a.want(wire.OK, banOf(fmt.Sprint("eve", boot)))
	}
	expect("after many starts", true, false)
	b.want(wire.OK, banOf("mallory"))
	expect("after changes in both", false, false)
}

func TestRevocationsAreSomethingToLose(t *testing.T) {
	for name, test := range map[string]struct {
		cmd     Command
		durable bool
	}{
		"a revoked join token":  {Command{Kind: KindTokenRevoke, ID: "t"}, true},
		"an operator's removal": {Command{Kind: KindNodeRole, Node: 2, Role: RoleRemoved}, true},
		"the end of a leave":    {Command{Kind: KindNodeRemove, Node: 2, By: 2}, true},
		"a demotion":            {Command{Kind: KindNodeRole, Node: 2, Role: RoleNonVoter}, false},
		"an automatic removal":  {Command{Kind: KindNodeRemove, Node: 2, By: 1, Automatic: true}, false},
	} {
		c := withVersions(t)
		c.join(2)
		c.want(wire.OK, &Command{Kind: KindTokenCreate, ID: "t", Hash: []byte{1}, ExpiresUnix: 5})
		before := c.table.Versions
		c.want(wire.OK, &test.cmd)
		if before.Include(c.table.Versions) == test.durable {
			t.Errorf("%s: the versions were %x, and are %x", name, before, c.table.Versions)
		}
	}
}

func TestOfferStopsDurableChanges(t *testing.T) {
	c := withVersions(t)
	offer := &Command{Kind: KindOffer, Seq: 7, Node: 1, Incarnation: 1}
	accept, giveWay := &Command{Kind: KindAcceptOffer, Generation: 2, Seq: 500}, &Command{Kind: KindGiveWay, Seq: 7}
	withdraw := &Command{Kind: KindOffer, Seq: 7, Cancel: true}
	c.want(wire.OK, offer)
	c.want(wire.Unavailable, banOf("eve"))
	c.want(wire.Refused, accept)
	c.want(wire.Refused, &Command{Kind: KindOffer, Seq: 8, Node: 1, Incarnation: 1})
	c.want(wire.OK, withdraw)
	c.want(wire.Refused, giveWay)
	c.want(wire.OK, accept)
	c.want(wire.OK, &Command{Kind: KindAcceptOffer, Generation: 1, Seq: 900})
	if c.table.Generation != 2 || c.table.Epochs != 500 {
		t.Errorf("epochs continue at %d.%d", c.table.Generation, c.table.Epochs)
	}

	c.want(wire.OK, offer)
	c.want(wire.OK, &Command{Kind: KindNodeUp, Node: 1, Boot: 2})
	c.want(wire.OK, banOf("eve"))
	c.want(wire.Refused, giveWay)

	offer.Incarnation = 2
	c.want(wire.OK, offer)
	c.want(wire.OK, giveWay)
	c.want(wire.Refused, withdraw)
	c.want(wire.OK, &Command{Kind: KindNodeUp, Node: 1, Boot: 3})
	c.want(wire.Unavailable, banOf("mallory"))
}

// The sample has three entries and the snapshot after them, each as a line of hex digits. All members must derive the
// same versions from a log, so the test also pins those.
func TestFrozenOffer(t *testing.T) {
	c := withVersions(t)
	c.want(wire.OK, banOf("eve"))
	var lines []string
	for _, cmd := range []*Command{
		{Kind: KindAcceptOffer, Generation: 2, Seq: 500}, {Kind: KindOffer, Seq: 7, Node: 1, Incarnation: 1}, {Kind: KindGiveWay, Seq: 7},
	} {
		c.want(wire.OK, cmd)
		entry, _ := Encode(cmd) // the comparison fails after an error
		lines = append(lines, fmt.Sprintf("%x", entry))
	}
	sample, _ := os.ReadFile("../testdata/formats/10/offer.txt")
	frozen := strings.Fields(string(sample))
	if len(frozen) != 4 || !slices.Equal(frozen[:3], lines) {
		t.Fatalf("they are written as\n%s\n%x", strings.Join(lines, "\n"), written(t, c.table))
	}
	var snapshot []byte
	_, _ = fmt.Sscanf(frozen[3], "%x", &snapshot) // readSnapshot fails after an error
	table, _, err := readSnapshot(bytes.NewReader(snapshot), 1, MaxFeatureLevel)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(table.Versions, c.table.Versions) || table.Offer != (Offer{7, 1, 1, true}) {
		t.Errorf("the snapshot has %x and %+v, want %x", table.Versions, table.Offer, c.table.Versions)
	}
}
