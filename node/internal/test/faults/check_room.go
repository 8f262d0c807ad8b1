package faults

import (
	"fmt"
	"maps"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// fill is the evidence of one tenant. An author fills its quota and is deleted. Then another author
// fills the quota.
type fill struct {
	Tenant    string
	Quota     int
	Sent      []storedText
	Histories map[string][]string // by author: the texts after the author's last result, before any deletion
	Deleted   string              // an author
	Deletion  Span                // from the first call to the answer
}

// storedText is a message that was to be stored. Each has another text.
type storedText struct {
	Stored
	Text string
}

// charge returns what a text counts against a quota.
func charge(text string) int { return len(text) + store.MessageBytes }

// checkRoom: a tenant stays within its quota, and "full" means that a message is not stored. A
// message is refused only if it does not fit, so room returns after a deletion. The other tenant,
// which has no quota, is never refused.
func checkRoom(fills []*fill, others []Stored) (out []string) {
	for _, f := range fills {
		for _, text := range slices.Concat(f.checkResults(), f.checkHistories()) {
			out = append(out, f.Tenant+": "+text)
		}
	}
	for _, m := range others {
		if m.Code == wire.Full {
			return append(out, fmt.Sprintf("%v from %s was refused as full, although its tenant has no quota", m.ID, m.From))
		}
	}
	return out
}

func (f *fill) checkResults() (out []string) {
	for _, m := range f.Sent {
		if used := f.mostUsed(m.Stored); m.Code == wire.Full && used+charge(m.Text) <= f.Quota {
			out = append(out, fmt.Sprintf("%d bytes from %s were refused as full, with at most %d of %d in use", charge(m.Text), m.From, used, f.Quota))
		}
		texts, read := f.Histories[m.From]
		switch there := slices.Contains(texts, m.Text); {
		case there && !mayBeStored(m.Code):
			out = append(out, fmt.Sprintf("%v from %s was refused with %s, and is stored", m.ID, m.From, m.Code))
		case read && !there && m.Code == wire.Stored:
			out = append(out, fmt.Sprintf("%v from %s was stored, and is not in the history", m.ID, m.From))
		}
	}
	return out
}

// mostUsed returns the most that the tenant can have used while a message was on its way.
func (f *fill) mostUsed(during Stored) (used int) {
	for _, m := range f.Sent {
		// A message with an unknown outcome may have been stored after the deletion.
		deleted := m.From == f.Deleted && m.Code == wire.Stored && m.Return <= f.Deletion.From && f.Deletion.To <= during.Call
		if mayBeStored(m.Code) && m.Call <= during.Return && !deleted {
			used += charge(m.Text)
		}
	}
	return used
}

func (f *fill) checkHistories() (out []string) {
	for _, author := range slices.Sorted(maps.Keys(f.Histories)) {
		used := 0
		for _, text := range f.Histories[author] {
			used += charge(text)
		}
		if used > f.Quota {
			out = append(out, fmt.Sprintf("%s has stored %d bytes, and the quota is %d", author, used, f.Quota))
		}
	}
	return out
}
