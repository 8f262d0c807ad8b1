package faults

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// StoredEvidence is what checkStored compares. The messages of a history may be in any order.
type StoredEvidence struct {
	Sent      []Stored
	Joins     int                         // changes that are no messages
	Others    uint64                      // changes of other users, at most
	Histories map[string][]client.Message // by user and node: "r0 at n1"
	Devices   map[string][]client.Message // by client id, in the order in which they came
	// Resets counts how often each device was told that its position is void, although it was not.
	// Untold lists the devices whose position was void, and that were never told.
	Resets map[string]int
	Untold []string
}

// incomplete returns an error while a device lacks messages.
func (e *StoredEvidence) incomplete() error {
	for _, name := range slices.Sorted(maps.Keys(e.Devices)) {
		for of, h := range e.Histories {
			if got := e.Devices[name]; of[:2] == name[:2] && len(got) < len(h) {
				return fmt.Errorf("%s has %d of %d messages", name, len(got), len(h))
			}
		}
	}
	return nil
}

func describe(m *client.Message) string {
	return fmt.Sprintf("message %d of %s%s at %d (%v)", m.Seq, m.From, m.Group, m.At, m.ID)
}

// checkStored: every message that was stored is in the history once, with the numbers that its
// sender was told. There is no gap in any numbers. All nodes and devices have the same messages in
// the same order, so no device misses one. A refused message is not there. One with an unknown
// outcome may be there, once.
func checkStored(e *StoredEvidence) (out []string) {
	histories := map[string][]client.Message{} // of each user, in order
	all := map[uint64]client.Message{}         // by At
	for _, of := range slices.Sorted(maps.Keys(e.Histories)) {
		h, user := slices.Clone(e.Histories[of]), of[:2]
		slices.SortFunc(h, func(a, b client.Message) int { return cmp.Compare(a.At, b.At) })
		if first, ok := histories[user]; ok {
			out = append(out, differ(of, h, first)...)
			continue
		}
		histories[user] = h
		out = append(out, checkNumbers(of, h)...)
		for _, m := range h {
			all[m.At] = m
		}
	}
	for _, name := range slices.Sorted(maps.Keys(e.Devices)) {
		out = append(out, differ(name, e.Devices[name], histories[name[:2]])...)
	}
	ids, last := map[wire.MessageID]uint64{}, uint64(e.Joins)
	senders, others := map[uint64]uint64{}, e.Others
	for _, at := range slices.Sorted(maps.Keys(all)) {
		m := all[at]
		if first, twice := ids[m.ID]; twice {
			out = append(out, fmt.Sprintf("%s was stored before, at %d", describe(&m), first))
		}
		if m.ID.Counter < senders[m.ID.Instance] {
			out = append(out, fmt.Sprintf("%s comes behind message %d of the same sender", describe(&m), senders[m.ID.Instance]))
		}
		switch gap := at - last - 1; {
		case at >= last+newLife, last > newLife && at >= last+nextLife:
		case gap <= others:
			others -= gap
		default:
			out = append(out, fmt.Sprintf("%s leaves a gap: the last change is number %d", describe(&m), last))
		}
		ids[m.ID], senders[m.ID.Instance], last = at, m.ID.Counter, at
	}
	out = append(out, checkResets(e)...)
	for _, s := range e.Sent {
		if at, there := ids[s.ID]; there && !mayBeStored(s.Code) {
			out = append(out, fmt.Sprintf("%v from %s to %s was refused with %s, and is stored at %d", s.ID, s.From, s.To, s.Code, at))
		}
		if s.Code != wire.Stored {
			continue
		}
		if m := all[s.At]; m.ID != s.ID || m.Seq != s.Seq {
			out = append(out, fmt.Sprintf("%v from %s to %s was stored as %d at %d, where the history has %s", s.ID, s.From, s.To, s.Seq, s.At, describe(&m)))
		}
	}
	return out
}

// newLife is less than the jump of the numbers at the first life of a store, and more than a test
// stores.
const newLife = 1 << 32

// nextLife is less than the jump to a later life, which is the time between two lives in
// microseconds. In a database, a life begins whenever a node that has just started writes.
const nextLife = 500_000

func mayBeStored(result wire.Code) bool {
	return result == wire.Stored || result == wire.Timeout || result == wire.Unknown
}

// checkResets: a device is told that its position is void if it is, and only then.
func checkResets(e *StoredEvidence) (out []string) {
	for _, name := range slices.Sorted(maps.Keys(e.Resets)) {
		if n := e.Resets[name]; n > 0 {
			out = append(out, fmt.Sprintf("%s was told %d times that a valid position is void", name, n))
		}
	}
	for _, name := range e.Untold {
		out = append(out, name+" was never told that its position is void")
	}
	return out
}

// differ compares what somebody got with the history.
func differ(who string, got, want []client.Message) []string {
	for i := range max(len(got), len(want)) {
		switch {
		case i == len(got):
			return []string{fmt.Sprintf("%s has %d of %d messages: %s is the first that is missing", who, len(got), len(want), describe(&want[i]))}
		case i == len(want):
			return []string{fmt.Sprintf("%s has %d messages, and the history %d: %s is the first of the others", who, len(got), len(want), describe(&got[i]))}
		case got[i].At != want[i].At || got[i].Seq != want[i].Seq || got[i].ID != want[i].ID:
			return []string{fmt.Sprintf("%s has as number %d %s, and the history %s", who, i, describe(&got[i]), describe(&want[i]))}
		}
	}
	return nil
}

// checkNumbers finds gaps in the numbers of each conversation.
func checkNumbers(who string, h []client.Message) (out []string) {
	last := map[string]uint64{}
	for i := range h {
		with := h[i].Group
		if with == "" {
			with = h[i].From
		}
		if h[i].Seq != last[with]+1 {
			out = append(out, fmt.Sprintf("%s: %s comes behind message %d", who, describe(&h[i]), last[with]))
		}
		last[with] = h[i].Seq
	}
	return out
}
