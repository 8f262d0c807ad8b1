package raftfsm

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"imroute/mesh/wire"
)

func tableForGroups() *Table {
	t := NewTable()
	t.Apply(1, 1, &Command{Kind: KindInit, ClusterID: 7, Level: RevisionFeatureLevel})
	return t
}

func setRules(t *Table, rules ...GroupRule) wire.Code {
	return t.Apply(2, 1, &Command{Kind: KindGroupRules, GroupRules: rules}).Code
}

func TestGroupRulesInherit(t *testing.T) {
	table := tableForGroups()
	empty := table.Hash()
	for _, step := range []struct {
		rule    GroupRule
		private string // of the groups a and b in the tenants x and y
	}{
		{GroupRule{Tenant: "x", Group: "a", Flags: GroupPrivate}, "xa"},
		{GroupRule{Tenant: "y", Flags: GroupPrivate}, "xa ya yb"},
		{GroupRule{Tenant: "y", Group: "b", Flags: GroupOpen}, "xa ya"},
		{GroupRule{Tenant: AllTenants, Flags: GroupPrivate}, "xa xb ya"},
		{GroupRule{Tenant: "y", Flags: GroupOpen}, "xa xb"},
		{GroupRule{Tenant: "x", Group: "b", Flags: GroupAnnouncements}, "xa xb"},
		{GroupRule{Tenant: "x", Group: "b", Clear: GroupAnnouncements}, "xa xb"},
		{GroupRule{Tenant: "y", Clear: GroupAccess}, "xa xb ya"},
		{GroupRule{Tenant: "y", Group: "b", Clear: GroupAccess}, "xa xb ya yb"},
		{GroupRule{Tenant: AllTenants, Clear: GroupAccess}, "xa"},
		{GroupRule{Tenant: "x", Group: "a", Clear: GroupAccess}, ""},
	} {
		code := setRules(table, step.rule)
		var private []string
		for _, g := range []string{"xa", "xb", "ya", "yb"} {
			if table.groups.Private(g[:1], g[1:]) {
				private = append(private, g)
			}
		}
		if got := strings.Join(private, " "); code != wire.OK || got != step.private {
			t.Fatalf("after %+v: %v, private are %q, want %q", step.rule, code, got, step.private)
		}
	}
	if table.groups != nil || table.Hash() != empty {
		t.Error("the removed rules have left something behind")
	}
}

func TestGroupRulesInSnapshot(t *testing.T) {
	table := tableForGroups()
	empty := table.Hash()
	want := []GroupRule{
		{Tenant: "", Group: "a", Flags: GroupPrivate | GroupAnnouncements},
		{Tenant: "", Group: "a", User: "bob", Flags: GroupMuted | GroupWriter},
		{Tenant: "", Group: "ab", User: "eve", Flags: GroupMuted},
		{Tenant: AllTenants, Flags: GroupPrivate},
	}
	setRules(table, want...)
	view := table.Grab(2)
	setRules(table, GroupRule{Group: "later", Flags: GroupOpen})
	var b bytes.Buffer
	if err := view.WriteSnapshot(&b); err != nil {
		t.Fatal(err)
	}
	again, _, err := readSnapshot(&b, 0, MaxFeatureLevel)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, slices.Collect(again.groups.All())); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(want[:2], slices.Collect(again.groups.In("", "a"))); diff != "" {
		t.Error(diff)
	}
	if again.Hash() != view.Hash() || view.Hash() == empty {
		t.Error("the hash does not cover the rules, or not what was restored")
	}
	if n := testing.AllocsPerRun(10, func() { again.groups.Of("acme", "a") }); n != 0 {
		t.Errorf("a look-up allocates %v times", n)
	}
}

func TestBadGroupRules(t *testing.T) {
	table := tableForGroups()
	for _, bad := range []GroupRule{
		{Group: "g", Flags: GroupAccess},
		{Group: "g", Flags: GroupMuted},
		{Group: "g", Flags: 0x80},
		{Group: "g", User: "bob", Flags: GroupPrivate},
		{Group: "g", User: "bob/phone", Flags: GroupMuted},
		{Group: "g\x00bob", Flags: GroupPrivate},
		{User: "bob", Flags: GroupMuted},
		{Flags: GroupAnnouncements},
		{Tenant: AllTenants, Group: "g", Flags: GroupPrivate},
	} {
		if code := setRules(table, GroupRule{Group: "fine", Flags: GroupPrivate}, bad); code != wire.BadRequest || table.groups != nil {
			t.Errorf("%+v: %v, and %d rules", bad, code, table.groups.Len())
		}
	}
}

func TestGroupRuleLimits(t *testing.T) {
	// fill adds n rules, of which none may be refused. It wants the next ones to be refused.
	fill := func(table *Table, n int, rule func(i int) GroupRule) {
		t.Helper()
		var rules []GroupRule
		for i := range n + listChunk {
			rules = append(rules, rule(i))
		}
		for part := range slices.Chunk(rules[:n], listChunk) {
			if code := setRules(table, part...); code != wire.OK {
				t.Fatalf("below the limit: %v", code)
			}
		}
		one, many := setRules(table, rules[n]), setRules(table, rules[n:]...)
		if one != wire.Refused || many != wire.Refused || table.groups.Len() != n {
			t.Fatalf("above the limit: %v and %v, with %d of %d rules", one, many, table.groups.Len(), n)
		}
		rules[0].Flags, rules[0].Clear = 0, rules[0].Flags
		if code := setRules(table, rules[0], rules[n]); code != wire.OK {
			t.Fatalf("after a removal: %v", code)
		}
	}
	fill(tableForGroups(), MaxGroupUsers, func(i int) GroupRule {
		return GroupRule{Group: "g", User: fmt.Sprint(i), Flags: GroupMuted}
	})
	tenant := strings.Repeat("t", wire.MaxTenant)
	fill(tableForGroups(), MaxGroupRuleBytes/(wire.MaxTenant+wire.MaxTopicName+groupRuleCost), func(i int) GroupRule {
		return GroupRule{Tenant: tenant, Group: fmt.Sprintf("%0*d", wire.MaxTopicName, i), Flags: GroupPrivate}
	})
}

var frozenGroupRules = []GroupRule{
	{Tenant: AllTenants, Flags: GroupPrivate},
	{Tenant: "acme", Group: "größe", Flags: GroupOpen | GroupAnnouncements},
	{Tenant: "acme", Group: "größe", User: "ann", Flags: GroupWriter},
	{Tenant: "acme", Group: "größe", User: "bob", Flags: GroupMuted},
}

func TestFrozenGroupRules(t *testing.T) {
	read := func(name string) []byte {
		b, err := os.ReadFile("../testdata/formats/3/groups/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	table, _, err := readSnapshot(bytes.NewReader(read("snapshot")), 0, MaxFeatureLevel)
	if err != nil {
		t.Fatal(err)
	}
	entry, err := decode(read("entry"), MaxFeatureLevel)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(frozenGroupRules, slices.Collect(table.groups.All())) + cmp.Diff(frozenGroupRules, entry.GroupRules); diff != "" {
		t.Error(diff)
	}
}
