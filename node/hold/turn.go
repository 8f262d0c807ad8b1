package hold

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
)

// This file lets running handlers and open streams finish before a drain or a rebalance moves their id. DESIGN.md
// has the reasons, under "An id finishes its work".

const (
	// turnLease is how long a turn lasts after the latest look at the id. It exceeds the time between two looks, so the id
	// goes on as usual when a drain is cancelled.
	turnLease = 500 * time.Millisecond
	// maxStreamPause is how long new streams wait for the next holder while no open one ends.
	maxStreamPause = 10 * time.Second
	// minFinishTime is what open work leaves of a drain's time to an id without Handler.Finish.
	minFinishTime = time.Second
	// sealWait is how long a stored message waits for the seal of a move that has begun. A seal that takes longer is queued
	// after a backlog, and arrives only once that has been dropped.
	sealWait = 500 * time.Millisecond
)

// turn is the time in which an id is due to move, and stays for its work. Held.mu guards it. Its times are those of
// package clock.
type turn struct {
	began, asked time.Duration // the first and the latest look at the id
	deadline     time.Duration // when the open work is cut; 0: never

	handlersUpTo time.Duration // the id waits for the handlers that have begun until then
	kept         bool          // at the latest look, a stream was open or a slow handler had just returned

	workUpTo time.Duration // new streams are admitted while work that has begun until then is open
	maxPause time.Duration
	pause    streamPause
}

// streamPause is a time in which new streams wait, so that a busy id gets a moment without any.
type streamPause struct {
	began, ends time.Duration // ends is 0 if there is no pause
	open        int           // streams from before its beginning
}

func (t *turn) lasts() bool { return t != nil && clock.Now()-t.asked < turnLease }

// WaitsForWork is waitsForWork for the node that drains.
func (p *program) WaitsForWork(id wire.ClientID, left time.Duration) bool {
	p.mu.Lock()
	h := p.held[id]
	p.mu.Unlock()
	if h == nil {
		return false
	}
	if h.waitsForWork(left) {
		return true
	}
	h.beginSlowMove()
	return false
}

// waitsForWork reports whether a drain that has so much time left should leave the id here. The drain asks every
// handover.WorkPoll, and moves the id at the first false.
func (h *Held) waitsForWork(left time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	needs := minFinishTime
	if h.handler.Finish != nil {
		needs = max(needs, h.handler.FinishTimeout)
	}
	if left -= needs; left <= 0 || h.move != nil || h.ctx.Err() != nil {
		return false
	}
	waits := h.waitsForHandlersLocked() || h.streamingLocked()
	t := h.turn
	if t.deadline == 0 {
		t.maxPause = min(t.maxPause, left/4)
	}
	t.deadline = t.asked + left
	h.pausesLocked() // a pause begins and ends in time even if no stream arrives
	return waits
}

// waitsForHandlersLocked begins or renews the id's turn. It reports whether a handler is running that was so at the
// beginning, or that has followed a stream or a slow handler. Later ones do not count, or a busy id would never move.
func (h *Held) waitsForHandlersLocked() bool {
	now := clock.Now()
	if !h.turn.lasts() {
		h.turn = &turn{began: now, handlersUpTo: now, workUpTo: now, maxPause: maxStreamPause}
	}
	t, slowEnded := h.turn, time.Duration(h.slowEnded.Load())
	afterSlow := slowEnded > t.began && slowEnded >= t.asked // the next handler may not have begun yet
	kept := afterSlow || h.streamingLocked()
	if kept || t.kept {
		t.handlersUpTo = now
	}
	t.asked, t.kept = now, kept
	return afterSlow || h.hasHandlerLocked(t.handlersUpTo)
}

// hasHandlerLocked reports whether Handler.Message or a service is still running a call that has begun until then.
func (h *Held) hasHandlerLocked(upTo time.Duration) bool {
	began := time.Duration(h.began.Load())
	return began != 0 && began <= upTo || len(h.serving) > 0 && h.serving[0] <= upTo
}

// countStreamsLocked counts the open streams and HTTP requests that have begun until then.
func (h *Held) countStreamsLocked(upTo time.Duration) (n int) {
	for s := range h.streams {
		if s.phase != phaseIdle && s.since <= upTo {
			n++
		}
	}
	return n
}

func (h *Held) isWorking() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.hasHandlerLocked(clock.Now()) || h.streamingLocked()
}

// enterService notes the call of a service's handler, until leave is called.
func (h *Held) enterService() (leave func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	began := clock.Now()
	h.serving = append(h.serving, began)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		i := slices.Index(h.serving, began)
		h.serving = slices.Delete(h.serving, i, i+1)
	}
}

// pausesLocked reports whether the id's turn makes new work wait for the next holder.
//
// The work that was open at the turn may never end, so the id takes new streams beside it. Once it has ended, new streams
// pause. If a stream outlasts that pause, it takes the place of that work. The last pause precedes the deadline.
func (h *Held) pausesLocked() bool {
	t, now := h.turn, clock.Now()
	switch {
	case !t.lasts():
		return false
	case t.deadline != 0 && t.deadline-now < t.maxPause:
		return true
	case h.hasHandlerLocked(t.workUpTo) || h.hasStreamLocked(t.awaits):
		return false
	case t.pause.ends == 0:
		t.pause = streamPause{began: now, ends: now + t.maxPause, open: h.countStreamsLocked(now)}
	}
	if open := h.countStreamsLocked(t.pause.began); open < t.pause.open {
		t.pause.ends, t.pause.open = now+t.maxPause, open
	}
	if now >= t.pause.ends {
		t.workUpTo, t.pause = now, streamPause{}
		return false
	}
	return true
}

func (t *turn) awaits(s *servedStream) bool { return s.phase != phaseIdle && s.since <= t.workUpTo }

// leavesStored precedes each stored message, and reports whether that one and the later ones are left to the next holder.
// It waits while that is undecided.
func (h *Held) leavesStored() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for h.defersStoredLocked() {
		h.mu.Unlock()
		soon, cancel := context.WithTimeout(h.ctx, poll) // neither a live message nor the end of a turn signals a change
		h.await(soon, func() bool { return !h.defersStoredLocked() })
		cancel()
		h.mu.Lock()
	}
	m := h.move
	switch {
	case h.yielding:
		return true
	case m == nil, m.takeover && !m.sealed, h.mustReachLiveLocked():
		return false
	}
	m.final = true
	if !m.sealed || h.link.Waiting() > 0 { // no live message may pass the stored ones, so those go to the next holder too
		h.stopped = true
	}
	return true
}

func (h *Held) defersStoredLocked() bool {
	switch m := h.move; {
	case h.ctx.Err() != nil || h.stopped || h.yielding:
		return false
	case m != nil:
		return !m.sealed && !m.takeover && !h.mustReachLiveLocked() && time.Since(m.began) < sealWait
	}
	return h.turn.lasts() && (h.link.Waiting() == 0 || h.pausesLocked())
}

// mustReachLiveLocked reports whether an id that moves should handle its stored messages, because a live one waits after
// them. It should not if its turn has shown that a handler can take longer than the move.
func (h *Held) mustReachLiveLocked() bool {
	hadSlow := h.turn != nil && time.Duration(h.slowEnded.Load()) > h.turn.began
	return h.link.Waiting() > 0 && !hadSlow
}

// onDue is for a guest's id that could not change its node. That node drains, and has so much time left.
func (h *Held) onDue(left time.Duration) {
	end := clock.Now() + left
	h.program.goTask(func() {
		if h.waitsForWork(left) {
			h.link.Tell(handover.Working, wire.None, 0)
			for clock.Sleep(h.ctx, handover.WorkPoll) && h.waitsForWork(end-clock.Now()) {
			}
		}
		h.letGoWithin(min(max(end-clock.Now(), minFinishTime), stopTimeout), handover.Move, wire.Draining)
	})
}

// moveAfterHandlers gives the id up for a rebalance once its running handlers have returned, however long they take. It
// stays if it has an open stream by then. moveAfterHandlers does not wait.
func (h *Held) moveAfterHandlers() {
	decided := func() bool {
		h.mu.Lock()
		waits, stays := h.move == nil && h.waitsForHandlersLocked(), h.streamingLocked()
		if waits && stays { // beside a stream, each handler would count
			waits = h.hasHandlerLocked(h.turn.began)
		}
		h.mu.Unlock()
		if !waits && !stays {
			h.letGo(handover.Move, wire.Bye)
		}
		return !waits
	}
	if !decided() {
		h.program.goTask(func() {
			for clock.Sleep(h.ctx, handover.WorkPoll) && !decided() {
			}
		})
	}
}
