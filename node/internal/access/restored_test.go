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
		unsets := rapid.SampledFrom([]Mode{Open, Granted})
		unset := Unset{Saved: unsets.Draw(t, "saved"), Table: unsets.Draw(t, "table")}
		check := func(done bool) {
			for _, tenant := range []string{"", "acme", "demo"} {
				for _, group := range []string{"a", "other"} {
					was, is := modeOf(before.Of(tenant, group), Granted), modeOf(table.fsm.GroupRules().Of(tenant, group), Granted)
					want := max(modeOf(before.Of(tenant, group), unset.Table), modeOf(backup.Of(tenant, group), unset.Saved))
					tooStrict := is == Members && want == Open // Granted is no setting, so a default may replace it
					if done && (is < want || tooStrict) || is < min(was, want) {
						t.Fatalf("%s/%s has the mode %d, want %d", tenant, group, is, want)
					}
				}
			}
		}
		keepWriters := rapid.Bool().Draw(t, "keepWriters")
		for _, change := range saved.Changes(before, unset, keepWriters) {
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
		if again := saved.Changes(after, unset, keepWriters); len(again) > 0 && unset == (Unset{}) {
			t.Errorf("a repetition changes %v", again)
		}
	})
}
