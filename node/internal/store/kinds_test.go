package store

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

// TestTableIsComplete: an entry that lacks a part would fail only when its first op comes.
func TestTableIsComplete(t *testing.T) {
	frames, feed := map[wire.Type]bool{}, map[string]bool{}
	for kind := range kinds {
		k := &kinds[kind]
		if !Known(Kind(kind)) {
			if !reflect.ValueOf(*k).IsZero() {
				t.Errorf("kind %d has no maker", kind)
			}
			continue
		}
		if k.Format < Format2 || k.Format > NewestFormat {
			t.Errorf("kind %d has format %d", kind, k.Format)
		}
		parts := []bool{k.need != nil, k.rule != nil, k.write != nil, k.Audience != Unheard, k.fillFrame != nil, k.InFeed != "" || Kind(kind) == Append}
		if Kind(kind) == Retract || Kind(kind) == Reveal { // its change is of another kind
			continue
		}
		if slices.Contains([]Kind{SetLastSeen, DeleteLastSeen, SetCursor, MarkDeletion, Stay}, Kind(kind)) { // they make no change
			continue
		}
		if ConcernsIDRows(Kind(kind)) && k.need != nil && k.rule != nil && k.write == nil { // likewise, or a change of another kind
			continue
		}
		if Kind(kind) == Reappend || Kind(kind) == Stall || Kind(kind) == Retry { // the first is no op, and no client hears of the others
			continue
		}
		if k.Transient && k.write == nil && k.Audience != Unheard && k.InFeed == "" { // its change has no row
			continue
		}
		if isChange := k.In != NoConversation; slices.Contains(parts, !isChange) {
			t.Errorf("kind %d has only some parts of a change: %v", kind, parts)
		}
		if k.Frame != 0 && (k.Maker == Operator || k.Maker == Node || frames[k.Frame]) {
			t.Errorf("frame %v must not make an op of kind %d", k.Frame, kind)
		}
		if k.InFeed != "" && feed[k.InFeed] && !Ends(Kind(kind)) {
			t.Errorf("two kinds are called %q in the feed", k.InFeed)
		}
		frames[k.Frame], feed[k.InFeed] = true, true
	}
}

// TestReleasedFormats: a node of a release refuses an entry by its format. It would skip a new kind
// that claims a format which it knows, and its copy would differ.
func TestReleasedFormats(t *testing.T) {
	for format, want := range map[uint8][]Kind{
		2: {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, 3: {12, 13, 14, 15, 16}, 4: {17}, 5: {18},
		10: {60, 61, 62, 63, 64, 65, 66, 67, 68, 69, 70, 71, 75, 76, 77, 78},
	} {
		var got []Kind
		for kind := range kinds {
			if Known(Kind(kind)) && FormatOf([]Op{{Kind: Kind(kind)}}) == format {
				got = append(got, Kind(kind))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("format %d has the kinds %v, and was released with %v", format, got, want)
		}
	}
}

func TestUnknownKindsAreRefused(t *testing.T) {
	name := func(_, user string) string { return user }
	for kind := range kinds {
		op := Op{Kind: Kind(kind), From: "alice", To: Address{wire.ToGroup, "g"}, Sender: 1, ID: 1, Payload: []byte("12345678")}
		if k := &kinds[kind]; k.Format >= Format10 && k.check != nil && op.Check() != nil { // it needs terms of its own
			continue
		}
		d := NewTxn([]Op{op}, func(_, _ string, with Address) string { return with.Name }, name)
		checked, answer := op.Check(), d.Apply(0)
		if known := Known(op.Kind); known != (checked == nil) || known == (answer.Code == wire.BadRequest) {
			t.Errorf("kind %d: Check returns %v, and the answer is %v", kind, checked, answer.Code)
		}
	}
}

// TestEveryKindIsChecked: a longer name would wrap around in the encoding, and damage the log.
func TestEveryKindIsChecked(t *testing.T) {
	long := strings.Repeat("x", 256)
	for kind := range kinds {
		for _, op := range []Op{
			{Tenant: long, From: "alice", To: Address{wire.ToGroup, "g"}},
			{From: long, To: Address{wire.ToGroup, "g"}},
			{From: "alice", To: Address{wire.ToGroup, long}},
		} {
			if op.Kind = Kind(kind); op.Check() == nil {
				t.Errorf("kind %d takes a name of %d bytes", kind, len(long))
			}
		}
	}
}

// TestUpkeepKeepsItsFields: these ops are in logs, and travel between nodes of two releases.
func TestUpkeepKeepsItsFields(t *testing.T) {
	for _, c := range []struct{ got, want Op }{
		{Expiry{UpTo: 5}.Op(), Op{Kind: 7, Seq: 5}},
		{PushMark{UpTo: 5}.Op(), Op{Kind: 8, Seq: 5}},
		{RuleSetting{Tenant: "t", Group: "g", Rules: []byte{1}}.Op(), Op{Kind: 9, Tenant: "t", To: Address{wire.ToGroup, "g"}, Payload: []byte{1}}},
		{Renewal{Recoveries: 2, Cluster: 3, Seen: 4}.Op(), Op{Kind: 10, Seq: 2}},
		{Renewal{Recoveries: 2, Begins: true, Cluster: 3, Seen: 4}.Op(), Op{Kind: 13, Seq: 2, Sender: 3, ID: 4}},
		{QuotaSetting{Tenant: "t", Bytes: 5}.Op(), Op{Kind: 15, Tenant: "t", Seq: 5}},
		{Retirement{Sender: 3, ID: 4}.Op(), Op{Kind: 16, Sender: 3, ID: 4}},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("got %+v, want %+v", c.got, c.want)
		}
	}
}
