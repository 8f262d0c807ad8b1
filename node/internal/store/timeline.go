package store

import (
	"time"

	"imroute/mesh/wire"
)

// Timeline is a stretch of a store's numbers without a jump. One begins when the store is founded,
// restored or recovered. Its first number comes from the clock, because nothing else is shared by
// clusters that restore the same backup. The zero value stands for a store that has begun none.
type Timeline struct {
	After   At     // the last change before this timeline
	From    At     // changes continue after this number
	Seq     Seq    // messages continue after this number, in every conversation
	Changes uint64 // in all earlier timelines
}

// maxSkew bounds how far a timeline begins beyond the numbers of a faster clock: about 19 hours.
const maxSkew = 1 << 36

// Next returns the timeline that follows the change last. Its changes have numbers above used, the
// highest one known to be given out. With lost, the store may lack messages, so their numbers jump
// too.
//
// The first number is the time in microseconds. A store makes less than one change per
// microsecond, so earlier timelines have lower numbers, whether the store knows of them or not. The
// numbers stay below 2^53 until the year 2255. A generation that the store reached before it had
// timelines is added.
func (l Timeline) Next(last, used At, generation uint16, now time.Time, lost bool) Timeline {
	used = max(used, last) + 1
	from := At(wire.MakeEpoch(generation, 0)) + At(max(now.UnixMicro(), 0))
	if from <= used { // an earlier writer's clock was ahead of this one
		from = used + 1 + (used-from)%maxSkew
	}
	next := Timeline{After: last, From: from, Seq: l.Seq, Changes: l.Count(last)}
	if lost {
		next.Seq = Seq(from)
	}
	return next
}

// Restored returns when the store last began a timeline that may lack messages, or the zero time.
func (l Timeline) Restored(now time.Time) time.Time {
	if l.Seq == 0 {
		return time.Time{}
	}
	micros, generation := int64(l.Seq), int64(wire.MakeEpoch(1, 0)) // a generation is worth nine years
	for micros > now.UnixMicro()+2*maxSkew {
		micros -= generation
	}
	return time.UnixMicro(micros)
}

// Count returns how many changes the store had made up to at. The result is exact in this timeline and
// in the one before. For earlier ones it is too low.
func (l Timeline) Count(at At) uint64 {
	switch {
	case l.From == 0:
		return wire.Epoch(at).Counter()
	case at >= l.From:
		return l.Changes + uint64(at-l.From)
	case at >= l.After:
		return l.Changes
	}
	return l.Changes - min(l.Changes, uint64(l.After-at))
}

// Distance counts the changes between two positions.
func (l Timeline) Distance(from, to At) uint64 { return l.Count(to) - min(l.Count(from), l.Count(to)) }
