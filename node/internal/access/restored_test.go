package access

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"imroute/raftfsm"
)

// ruledTable applies changes of rules to a routing table.
type ruledTable struct {
	t     *rapid.T
	fsm   *raftfsm.FSM
	index uint64
}

func (r *ruledTable) apply(c *raftfsm.Command) {
	data, err := raftfsm.Encode(c)
	if err != nil {
		r.t.Fatal(err)
	}
	r.index++
	r.fsm.Apply(&raft.Log{Index: r.index, Term: 1, Type: raft.LogCommand, Data: data})
}

func (r *ruledTable) change(rule raftfsm.GroupRule) {
	r.apply(&raftfsm.Command{Kind: raftfsm.KindGroupRules, GroupRules: []raftfsm.GroupRule{rule}})
}

func randomTable(t *rapid.T) *ruledTable {
	r := &ruledTable{t: t, fsm: raftfsm.NewFSM(raftfsm.FSMConfig{Logger: slog.New(slog.DiscardHandler), Fatal: func(err error) { t.Fatal(err) }})}
	r.apply(&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 1, Level: raftfsm.MaxFeatureLevel})
	for _, name := range [][2]string{{raftfsm.AllTenants, ""}, {"", ""}, {"acme", ""}, {"", "a"}, {"acme", "a"}, {"demo", "a"}} {
		flags := rapid.SampledFrom([]raftfsm.GroupFlags{0, raftfsm.GroupOpen, raftfsm.GroupPrivate}).Draw(t, "access")
		r.change(raftfsm.GroupRule{Tenant: name[0], Group: name[1], Flags: flags})
	}
	for _, rule := range []raftfsm.GroupRule{
		{Group: "a", Flags: raftfsm.GroupAnnouncements},
		{Group: "a", User: "ann", Flags: raftfsm.GroupWriter},
		{Group: "a", User: "bob", Flags: raftfsm.GroupMuted},
	} {
		if rapid.Bool().Draw(t, "set") {
			r.change(rule)
		}
	}
	return r
}

// TestMergedRulesAreTheStricterOnes also checks each state in between, and that a repetition changes nothing.
func TestMergedRulesAreTheStricterOnes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		backup, table := randomTable(t).fsm.GroupRules(), randomTable(t)
		saved, before := NewSavedRules(slices.Collect(backup.All())), table.fsm.GroupRules()
		check := func(done bool) {
			for _, tenant := range []string{"", "acme", "demo"} {
				for _, group := range []string{"a", "other"} {
					was, is := before.Private(tenant, group), table.fsm.GroupRules().Private(tenant, group)
					if want := was || backup.Private(tenant, group); is != want && (done || is != was) {
						t.Fatalf("%s/%s is private: %t", tenant, group, is)
					}
				}
			}
		}
		keepWriters := rapid.Bool().Draw(t, "keepWriters")
		for _, change := range saved.Changes(before, keepWriters) {
			table.change(change)
			check(false)
		}
		check(true)
		after := table.fsm.GroupRules()
		if after.Flags("", "a", "bob") != backup.Flags("", "a", "bob")|before.Flags("", "a", "bob") {
			t.Error("a mute is lost")
		}
		writer := before.Flags("", "a", "ann")
		if !keepWriters || before.Flags("", "a", "")&raftfsm.GroupAnnouncements == 0 {
			writer |= backup.Flags("", "a", "ann")
		}
		if got := after.Flags("", "a", "ann"); got != writer {
			t.Errorf("a writer has the flags %v, want %v", got, writer)
		}
		if again := saved.Changes(after, keepWriters); len(again) > 0 {
			t.Errorf("a repetition changes %v", again)
		}
	})
}
