package gateway

import (
	"slices"
	"time"

	"imroute/node/internal/routing/ownership"
)

// After an outage, the slots of a holder return one after the other, and have mostly missed the same messages. A bundle
// names only slots that have its frame at the head of their queues. So a slot that has fetched its replay prolongs its
// hold while other slots of the connection are returning, and then all queue their replays in one step.

const (
	replayPoll = 50 * time.Millisecond // without a new replay for so long, only returning slots are waited for
	replayWait = time.Second           // bounds the wait, which a slot that never asks for its replay would prolong
)

// slotReplay has the arguments and the result of release.
type slotReplay struct {
	slot   *slot
	missed []*ownership.Multicast
	gap    bool
	taken  chan bool // capacity 1
}

// release lets the first slot that waits work for all later ones.
func (sl *slot) release(missed []*ownership.Multicast, gap bool) (taken bool) {
	if !sl.bundles || len(missed) == 0 {
		return sl.s.replayer.release(missed, gap)
	}
	c, r := sl.c, &slotReplay{sl, missed, gap, make(chan bool, 1)}
	sl.s.mu.Lock()
	sl.fetched = true
	sl.s.mu.Unlock()
	c.own.mu.Lock()
	c.bundler.replays = append(c.bundler.replays, r)
	first := len(c.bundler.replays) == 1
	c.own.mu.Unlock()
	if first {
		c.releaseTogether(c.gatherReplays())
	}
	return <-r.taken
}

// gatherReplays takes the waiting replays once no further ones are expected.
func (c *carrier) gatherReplays() (all []*slotReplay) {
	for waited, seen := replayPoll, 1; all == nil; waited += replayPoll {
		time.Sleep(replayPoll)
		expected := slices.ContainsFunc(c.snapshot(), (*slot).isReturning)
		c.own.mu.Lock()
		if waiting := c.bundler.replays; waited >= replayWait || !expected && len(waiting) == seen {
			all, c.bundler.replays = waiting, nil
		}
		seen = len(c.bundler.replays)
		c.own.mu.Unlock()
	}
	return all
}

func (sl *slot) isReturning() bool {
	s := sl.s
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.closing && (s.phase != open || s.replayer.holding && !sl.fetched)
}

// releaseTogether pauses the slots while it fills their queues, so that no new message wakes one ahead of the others.
func (c *carrier) releaseTogether(all []*slotReplay) {
	for _, r := range all {
		s := r.slot.s
		if s.replayer.forbids != nil { // a removal or a block may have come during the wait
			r.missed = slices.DeleteFunc(r.missed, s.replayer.forbids)
		}
		s.mu.Lock()
		r.slot.paused = true
		r.taken <- s.replayer.releaseLocked(r.missed, r.gap)
		s.mu.Unlock()
	}
	c.bundler.waking.Lock()
	defer c.bundler.waking.Unlock()
	for _, r := range all {
		r.slot.s.mu.Lock()
		r.slot.paused = false
		r.slot.wakeLocked()
		r.slot.s.mu.Unlock()
	}
}
