package filter

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

// The examples of section 4.7 of MQTT 5.
func TestMatch(t *testing.T) {
	for _, c := range []struct {
		filter, topic string
		want          bool
	}{
		{"sport/tennis/player1/#", "sport/tennis/player1", true},
		{"sport/tennis/player1/#", "sport/tennis/player1/score/wimbledon", true},
		{"sport/#", "sport", true},
		{"sport/#", "sports", false},
		{"#", "/", true},
		{"sport/tennis/+", "sport/tennis/player1", true},
		{"sport/tennis/+", "sport/tennis/player1/ranking", false},
		{"sport/+", "sport", false},
		{"sport/+", "sport/", true},
		{"sport/+/#", "sport", false},
		{"+/+", "/finance", true},
		{"/+", "/finance", true},
		{"+", "/finance", false},
		{"#", "$SYS/x", false},
		{"+/monitor/Clients", "$SYS/monitor/Clients", false},
		{"$SYS/#", "$SYS/monitor/Clients", true},
		{"$SYS/monitor/+", "$SYS/monitor/Clients", true},
		{"a/+", "a/$b", true},
		{"ACCOUNTS", "Accounts", false},
		{"a", "a/", false},
	} {
		if got := Match(c.filter, c.topic); got != c.want {
			t.Errorf("Match(%q, %q) = %v", c.filter, c.topic, got)
		}
		checkRow(t, c.filter, c.topic)
	}
}

// checkRow checks that a publisher computes the row of a filter exactly if the filter matches.
func checkRow(t *testing.T, filter, topic string) {
	t.Helper()
	var rows Rows
	name, ok := rows.Name(ShapeOf(filter), topic)
	share := Row("", "$share/"+strings.Repeat("g", maxShareName)+"/"+filter)
	ofShare, _, _ := strings.Cut(share.Name, wire.BeforeShare)
	if found := ok && name == ofShare; found != Match(filter, topic) || len(Stored(share.Name)) > wire.MaxTopicName {
		t.Errorf("filter %q has row %q, topic %q looks for %q, %v", filter, share.Name, topic, name, ok)
	}
	row := Row("", filter)
	if row.Kind == wire.TopicGroup && row.Validate() != nil || row.Kind != wire.TopicGroup && row.Name != ofShare {
		t.Errorf("filter %q has row %v, and %q in a share", filter, row, ofShare)
	}
}

func TestRowNamesNeverChange(t *testing.T) {
	for subscription, want := range map[string]string{
		"a/b":            "group a/b",
		"a/+/c/#":        "filter x+x#:a/+/c/#",
		"$SYS/a":         "filter :$SYS/a",
		"$share/g/a/b":   "share :a/b*g",
		"$share/g:1/+/:": "share +x:+/:*g:1",
		"*":              "filter :#684888c0ebb17f374298b65ee2807526",
		"$share/*/#":     "share #:#*#684888c0ebb17f374298b65ee2807526",
	} {
		row := Row("", subscription)
		if row.String() != want {
			t.Errorf("%q: %q, want %q", subscription, row, want)
		}
		if back := Subscription(row); back != subscription && !strings.Contains(subscription, "*") {
			t.Errorf("%q comes back as %q", subscription, back)
		}
	}
}

func randomName(r *rand.Rand, words ...string) string {
	levels := make([]string, 1+r.IntN(4))
	for i := range levels {
		levels[i] = words[r.IntN(len(words))]
	}
	return strings.Join(levels, "/")
}

func TestSetAgreesWithMatch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	long := strings.Repeat("l", 300)
	for round := range 200 {
		var set Set[int]
		model := map[string]int{}
		for step := range 1 + round {
			filter := randomName(r, "a", "", "$s", long, "+", "+") + []string{"", "/#"}[r.IntN(2)]
			if _, had := model[filter]; r.IntN(3) > 0 {
				set.Put(filter, step)
				model[filter] = step
			} else if delete(model, filter); set.Delete(filter) != had {
				t.Fatalf("Delete(%q), had %v", filter, had)
			}
			topic := randomName(r, "a", "", "$s", long)
			checkRow(t, filter, topic)
			want := maps.Clone(model)
			maps.DeleteFunc(want, func(f string, _ int) bool { return !Match(f, topic) })
			if got := maps.Collect(set.Matching(topic)); !maps.Equal(got, want) {
				t.Fatalf("topic %q: %v, want %v", topic, got, want)
			}
		}
		if !maps.Equal(maps.Collect(set.All()), model) || set.Len() != len(model) {
			t.Fatalf("%d filters, want %v", set.Len(), model)
		}
	}
}

func FuzzRow(f *testing.F) {
	f.Add("a/+/#", "a/b")
	f.Add(strings.Repeat("+/", MaxLevels-1)+"#", strings.Repeat("a/", MaxLevels))
	f.Fuzz(func(t *testing.T, filter, topic string) {
		share, _ := Split(filter)
		Subscription(Row("", filter))
		shape := string(ShapeOf(filter))
		misplaced := strings.Count(shape, "x") != len(shape)-strings.Count(filter, "+")-strings.Count(filter, "#")
		switch {
		case share != "", filter == "", misplaced, len(shape) > MaxLevels, strings.ContainsAny(topic, "+#"):
		case strings.Contains(strings.TrimSuffix(shape, "#"), "#"):
		default:
			checkRow(t, filter, topic)
		}
	})
}

func BenchmarkMatching(b *testing.B) {
	for _, n := range []int{1000, 100_000} {
		var set Set[int]
		for i := range n {
			set.Put(fmt.Sprintf([]string{"site/%d/+", "site/%d/#", "+/%d/t"}[i%3], i), i)
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				for range set.Matching("site/300/t") {
				}
			}
		})
	}
}

func TestIsGroupAgreesWithTheNamesOfGroups(t *testing.T) {
	for c := range rune(0x100) {
		for _, name := range []string{"a" + string(c), "é" + string(c), string(c) + "é", "a" + string([]byte{byte(c)})} {
			want := name[0] != '$' && !strings.ContainsAny(name, "+#") && plain(name)
			if got := IsGroup(name); got != want {
				t.Errorf("IsGroup(%q) = %v", name, got)
			}
		}
	}
}
