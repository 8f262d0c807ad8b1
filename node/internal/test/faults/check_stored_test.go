package faults

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// goodStored returns evidence in which two senders wrote to one reader and to a group. Change 1 is
// a join.
func goodStored() *StoredEvidence {
	h := []client.Message{
		{From: "s0", ID: id(1), Seq: 1, At: 2},
		{From: "s1", Group: storedGroup, ID: id(2), Seq: 1, At: 3},
		{From: "s0", ID: id(4), Seq: 2, At: 4},
	}
	e := &StoredEvidence{
		Joins: 1, Histories: map[string][]client.Message{"r0 at n1": h, "r0 at n2": slices.Clone(h)},
		Devices: map[string][]client.Message{"r0/a": slices.Clone(h)},
	}
	for _, m := range h[:2] {
		e.Sent = append(e.Sent, Stored{From: m.From, ID: m.ID, Code: wire.Stored, Seq: m.Seq, At: m.At})
	}
	e.Sent = append(e.Sent, Stored{From: "s0", ID: id(3), Code: wire.Timeout}, Stored{From: "s0", ID: id(4), Code: wire.Timeout})
	return e
}

func TestCheckStored(t *testing.T) {
	if found := checkStored(goodStored()); len(found) > 0 {
		t.Fatal(found)
	}
	everywhere := func(e *StoredEvidence, change func([]client.Message) []client.Message) {
		for _, lists := range []map[string][]client.Message{e.Histories, e.Devices} {
			for _, name := range slices.Collect(maps.Keys(lists)) {
				lists[name] = change(lists[name])
			}
		}
	}
	for name, bad := range map[string]struct {
		spoil func(*StoredEvidence)
		says  string
	}{
		"a device lacks the last message": {func(e *StoredEvidence) { e.Devices["r0/a"] = e.Devices["r0/a"][:2] }, "has 2 of 3 messages"},
		"a device got one twice": {func(e *StoredEvidence) {
			e.Devices["r0/a"] = append(e.Devices["r0/a"], e.Devices["r0/a"][2])
		}, "has 4 messages, and the history 3"},
		"a device has another order": {func(e *StoredEvidence) { slices.Reverse(e.Devices["r0/a"]) }, "r0/a has as number 0"},
		"the nodes differ":           {func(e *StoredEvidence) { e.Histories["r0 at n2"][1].ID = id(9) }, "r0 at n2 has as number 1"},
		"a stored message is lost": {func(e *StoredEvidence) {
			everywhere(e, func(h []client.Message) []client.Message { return append(h[:1:1], h[2:]...) })
		}, "was stored as 1 at 3"},
		"a message has another number than its sender heard": {func(e *StoredEvidence) { e.Sent[0].Seq = 7 }, "was stored as 7 at 2"},
		"a refused message is stored":                        {func(e *StoredEvidence) { e.Sent[3].Code = wire.Full }, "was refused with full, and is stored at 4"},
		"a valid position was reset":                         {func(e *StoredEvidence) { e.Resets = map[string]int{"r0/a": 1} }, "a valid position is void"},
		"a void position was not reset":                      {func(e *StoredEvidence) { e.Untold = []string{"r0/a"} }, "never told"},
		"a message was stored twice": {func(e *StoredEvidence) {
			everywhere(e, func(h []client.Message) []client.Message {
				return append(h, client.Message{From: "s0", ID: id(1), Seq: 3, At: 5})
			})
		}, "was stored before, at 2"},
		"a sender's messages changed places": {func(e *StoredEvidence) {
			everywhere(e, func(h []client.Message) []client.Message {
				return append(h, client.Message{From: "s0", ID: id(3), Seq: 3, At: 5})
			})
		}, "comes behind message 4"},
		"a number of the conversation is left out": {func(e *StoredEvidence) {
			everywhere(e, func(h []client.Message) []client.Message { h[2].Seq = 3; return h })
		}, "comes behind message 1"},
		"a number of all changes is left out": {func(e *StoredEvidence) {
			everywhere(e, func(h []client.Message) []client.Message { h[2].At = 5; return h })
		}, "leaves a gap: the last change is number 3"},
	} {
		e := goodStored()
		bad.spoil(e)
		if found := strings.Join(checkStored(e), "\n"); !strings.Contains(found, bad.says) {
			t.Errorf("%s: found %q", name, found)
		}
	}
}
