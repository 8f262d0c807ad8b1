package hold

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// This file fits an orderly move to the program that takes the id over. DESIGN.md has the rules.

// A move leaves the new holder a fifth of its time for the fence and the registration, within these limits.
const (
	minRegisterTime = 100 * time.Millisecond
	maxRegisterTime = 500 * time.Millisecond
)

// onWanted notes how long a taker waits. The node repeats that while the move lasts.
func (h *Held) onWanted(left time.Duration) {
	if left < minRegisterTime { // the holder would give up its id for nobody
		return
	}
	h.change(func() {
		end := time.Now().Add(left - min(max(left/5, minRegisterTime), maxRegisterTime))
		if h.wanted.IsZero() || end.Before(h.wanted) {
			h.wanted = end
			h.shortenLocked()
		}
	})
}

// shortenLocked schedules cutShortLocked in time for the taker. A holder with Finish keeps its whole time, because it
// would lose its state otherwise. So does an id that is opening, which may get a Finish.
func (h *Held) shortenLocked() {
	m := h.move
	if m == nil || h.handler.Finish != nil || h.opening || h.wanted.IsZero() || !h.wanted.Before(m.deadline) {
		return
	}
	time.AfterFunc(time.Until(h.wanted), func() { h.advance(m, h.cutShortLocked) })
}

// cutShortLocked ends the move now, unless the holder has a backlog, or is working through one: the senders of those
// messages have been answered delivered. Requests are no backlog, because they can be returned.
func (h *Held) cutShortLocked() {
	m, now := h.move, time.Now()
	waiting, begun := h.link.Owed()
	backlog := waiting > 0 || begun > m.owedBefore && h.handled.Load() > m.handledBefore
	if !h.wanted.IsZero() && !now.Before(h.wanted) && !backlog {
		m.endLocked()
	}
}

// onWithdrawn calls off the move for a taker that has given up, unless the program may have noticed the move.
func (h *Held) onWithdrawn() {
	calledOff := false
	h.change(func() {
		h.wanted, h.contested = time.Time{}, false
		m := h.move
		if calledOff = m != nil && !m.final && !h.opening; calledOff {
			if h.busy > 0 {
				h.waited, h.waitedEnd = h.waitedLocked()+time.Since(m.began), time.Now().Add(handover.MaxTimeout)
			}
			h.move, h.stopped = nil, false
			m.cancel()
		}
	})
	if calledOff {
		h.link.Tell(handover.Resumed, wire.None, 0)
	}
}

// waitedLocked returns how long earlier takers have waited for the present handlers. That time counts towards
// the next move, so a taker that tries again and again gets the id after FinishTimeout.
func (h *Held) waitedLocked() time.Duration {
	if time.Now().After(h.waitedEnd) {
		return 0
	}
	return h.waited
}
