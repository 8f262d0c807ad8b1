package embedded

import (
	"context"

	"imroute/node/internal/store"
)

// Timeline returns the present timeline of this copy.
func (g *Group) Timeline() store.Timeline {
	g.machine.mu.RLock()
	defer g.machine.mu.RUnlock()
	return g.machine.state.now().timeline
}

// Renew implements store.Upkeep. It takes effect after the other ops of its entry.
func (b *batch) Renew(r store.Renewal) error {
	recovered := r.Recoveries > b.renewal
	b.renewal = max(b.renewal, r.Recoveries)
	switch {
	case r.Begins || b.timeline.From != 0:
		b.lost = b.lost || recovered
		b.begins = b.lost || b.timeline.From == 0
	case recovered: // a restored backup may have a higher generation
		b.renewed = max(b.generation+1, r.Recoveries)
	}
	return nil
}

// begin makes a timeline the present one.
func (b *batch) begin(l store.Timeline) {
	b.timeline, b.last = l, l.From
	b.set(key(rowTimeline, nil, uint64(l.From)), numbers(uint64(l.After), uint64(l.Seq), l.Changes))
}

// readTimeline returns the first of the timelines that begin after a number, or with back the last one.
func (s *State) readTimeline(at store.At, back bool) (store.Timeline, error) {
	k, v, err := s.row(key(rowTimeline, nil, uint64(at)+1), []byte{rowTimeline + 1}, back)
	if k != nil && (len(k) != 1+8 || len(v) != 3*8) {
		return store.Timeline{}, store.ErrDamaged
	}
	return decodeTimeline(k, v), err
}

func decodeTimeline(k, v []byte) store.Timeline {
	return store.Timeline{
		From: store.At(number(k, 0)), After: store.At(number(v, 2)),
		Seq: store.Seq(number(v, 1)), Changes: number(v, 0),
	}
}

// skipped reports whether a number lies between two timelines of this store.
func (s *State) skipped(at store.At) (bool, error) {
	if at == 0 || at >= s.now().timeline.From {
		return false, nil
	}
	next, err := s.readTimeline(at, false)
	return at > next.After, err
}

// The copies lose messages only by a recovery or a restore, which an operator runs.

func (*driver) Lost(context.Context) bool             { return false }
func (*driver) AcknowledgeLoss(context.Context) error { return nil }
