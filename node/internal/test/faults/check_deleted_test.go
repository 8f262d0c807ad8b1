package faults

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func goodEpisode() *episode {
	return &episode{
		Said: []said{
			{Text: "recalled", Group: true, ForReader: true},
			{Text: "stays", Group: true, ForReader: true},
			{Text: "outside", Group: true},
			{Text: "deleted", ForReader: true},
		},
		Removed: map[string]time.Duration{"recalled": 10, "deleted": 20},
		Served:  []servedText{{"recalled", "n1", 9}, {"stays", "n1", 30}},
		Devices: map[string][]heard{"d/a": {
			{With: "g", Seq: 1, Message: true, Text: "recalled"},
			{With: "g", Seq: 1, Recall: true},
			{With: "g", Seq: 2, Message: true, Text: "stays"},
			{With: "g", Left: true},
			{With: "a", Seq: 1, Message: true, Text: "deleted"},
			{With: "a", Seq: 2, Recall: true, All: true},
		}},
		Leaves: 1, Finished: true,
	}
}

func TestCheckDeleted(t *testing.T) {
	if found := checkDeleted(goodEpisode()); len(found) > 0 {
		t.Fatal(found)
	}
	without := func(i int) func(*episode) {
		return func(e *episode) { e.Devices["d/a"] = slices.Delete(e.Devices["d/a"], i, i+1) }
	}
	for name, bad := range map[string]struct {
		spoil func(*episode)
		says  string
	}{
		"a node serves a recalled text": {func(e *episode) { e.Served[0].Call = 11 }, `n1 served "recalled"`},
		"a sync has a deleted text":     {func(e *episode) { e.Devices["d/a"][4].SessionBegan = 21 }, `sync of d/a served "deleted"`},
		"the recall comes first":        {func(e *episode) { slices.Reverse(e.Devices["d/a"][:2]) }, `still has "recalled"`},
		"no recall":                     {without(1), `still has "recalled"`},
		"no message before the leave":   {without(2), `lacks "stays"`},
		"no leave":                      {without(3), "0 of 1 leaves"},
		"no deletion":                   {without(5), `still has "deleted"`},
		"a message after the leave": {func(e *episode) {
			e.Devices["d/a"] = append(e.Devices["d/a"], heard{With: "g", Seq: 3, Message: true, Text: "outside"})
		}, "was no member"},
	} {
		e := goodEpisode()
		bad.spoil(e)
		if found := checkDeleted(e); len(found) != 1 || !strings.Contains(found[0], bad.says) {
			t.Errorf("%s: %q, want %q", name, found, bad.says)
		}
	}
}
