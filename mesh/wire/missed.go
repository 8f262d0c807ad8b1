package wire

import (
	"math"
	"slices"
	"strings"
)

// Limits of the ids in a Missed, and of the ids in a Status.
const (
	MaxMissedIDs      = 16
	maxMissedIDsBytes = 800 // lanes take statuses of up to 1 KiB
)

// Missed records the recipients that a broadcast did not reach. They refused the message,
// their session ended, or they did not acknowledge in time.
type Missed struct {
	Count uint32   // of all missed recipients; 2^32-1 also means more
	IDs   []string // some of the missed recipients, at most MaxMissedIDs
}

// Join adds the recipients of another node or device. It copies the ids.
func (m *Missed) Join(o Missed) {
	m.Count += min(o.Count, math.MaxUint32-m.Count)
	for _, id := range o.IDs {
		m.AddNamed(id)
	}
}

// AddNamed adds a copy of the id of a recipient that Count has already, if the list is not full.
func (m *Missed) AddNamed(id string) {
	if len(m.IDs) < MaxMissedIDs && id != "" && !slices.Contains(m.IDs, id) {
		m.IDs = append(m.IDs, strings.Clone(id))
	}
}

// Fit returns m with only as many ids as fit into a Status. It shares memory with m.
func (m Missed) Fit() Missed {
	size := 0
	for i, id := range m.IDs {
		if size += 1 + len(id); size > maxMissedIDsBytes || i == MaxMissedIDs {
			m.IDs = m.IDs[:i]
			break
		}
	}
	return m
}
