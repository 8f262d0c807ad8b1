package store

import (
	"cmp"
	"math/bits"
	"slices"

	"imroute/mesh/wire"
)

// StateSize is the length of an id's value.
type StateSize struct {
	ID    wire.ClientID
	Bytes int
}

// ListStates returns a page of the ids that have a value, sorted by id. It lacks those of Totals.Unnamed. next is where the list
// continues, or nil.
func ListStates(ask Asking, ids IDs, p Paging) (states []StateSize, next []byte, _ error) {
	entries, next, err := p.readEntries(ask, ids.in(indexOfStates))
	if err != nil {
		return nil, nil, err
	}
	states, err = sizesOfStates(ask, entries)
	return states, next, err
}

func sizesOfStates(ask Asking, entries []IndexEntry) (states []StateSize, _ error) {
	names := make([]IDRowName, len(entries))
	for i, e := range entries {
		names[i] = IDRowName{e.ID, stateKey}
	}
	rows, err := readIDRowSizes(ask, names)
	for i, n := range rows {
		if n != nil && valueSize(n) > 0 {
			states = append(states, StateSize{names[i].ID, valueSize(n)})
		}
	}
	return states, err
}

// The index L lists the larger states by their size, the largest first. It has classes of sizes, so that most commits leave
// it alone. totals.go writes it.
const (
	indexOfLargeStates = 'L'
	smallestLargeState = 4 << 10
)

// sizeClass rises eight times while the size doubles. It is 0 for a state that the index lacks.
func sizeClass(size int64) byte {
	if size < smallestLargeState {
		return 0
	}
	shift := bits.Len64(uint64(size)) - 4
	return byte(8*shift + int(size>>shift))
}

func largeStateIndex(size int64) []byte { return []byte{indexOfLargeStates, ^sizeClass(size)} }

// ListLargeStates returns up to most states that have at least some bytes, the largest first. It finds none below 4 KiB.
func ListLargeStates(ask Asking, least, most int) ([]StateSize, error) {
	keys := Keys{[]byte{indexOfLargeStates}, Under(largeStateIndex(max(int64(least), smallestLargeState))).To}
	entries, err := ReadIndex(ask, keys, most)
	if err != nil {
		return nil, err
	}
	states, err := sizesOfStates(ask, entries)
	slices.SortStableFunc(states, func(a, b StateSize) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return slices.DeleteFunc(states, func(s StateSize) bool { return s.Bytes < least }), err
}
