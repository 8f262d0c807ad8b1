package hold

import (
	"context"
	"net"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/netconn"
)

// This file lets streams finish before an id moves, and before the process stops. DESIGN.md has the reasons.

const (
	// shortStream is the age up to which a stream or a response is expected to end soon.
	shortStream = time.Second
	// drainLease is how long one call of waitsForStreams counts. It exceeds the time between two calls, so new streams
	// are admitted again when a drain is cancelled.
	drainLease = 500 * time.Millisecond
	// minFinishTime is what open streams leave of a drain's time to an id without Handler.Finish.
	minFinishTime = time.Second
)

// WaitsForStreams is waitsForStreams for the node that drains.
func (p *program) WaitsForStreams(id wire.ClientID, left time.Duration) bool {
	p.mu.Lock()
	h := p.held[id]
	p.mu.Unlock()
	if h == nil {
		return false
	}
	if h.waitsForStreams(left) {
		return true
	}
	h.beginSlowMove()
	return false
}

// waitsForStreams reports whether a drain that has so much time left should leave the id here for its open streams.
// The drain asks about every 100 ms, and moves the id at the first false.
func (h *Held) waitsForStreams(left time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	needs := minFinishTime
	if h.handler.Finish != nil {
		needs = max(needs, h.handler.FinishTimeout)
	}
	if left <= needs || h.move != nil || h.ctx.Err() != nil {
		return false
	}
	now := time.Now()
	if !h.waiting.lastsAt(now) {
		h.waiting = &waitingDrain{began: now, usual: shortStream}
	}
	h.waiting.asked, h.waiting.deadline = now, now.Add(left-needs)
	return h.streamingLocked()
}

// waitingDrain is a drain that waits for the streams of one id. Held.mu guards it.
type waitingDrain struct {
	began, asked time.Time     // the first and the latest call of waitsForStreams
	deadline     time.Time     // when the open streams are cut
	usual        time.Duration // within which a stream of this id is expected to end
}

func (d *waitingDrain) lastsAt(now time.Time) bool { return d != nil && now.Sub(d.asked) < drainLease }

// noteEnd learns from a stream or a response that has ended. New streams may have to wait for the usual time, so a long
// one, such as a WebSocket, must not count: it would make the id unavailable for most of the drain.
func (d *waitingDrain) noteEnd(s *servedStream) {
	if d == nil {
		return
	}
	if took := time.Since(s.since); took < d.deadline.Sub(d.began)/4 {
		d.usual = max(d.usual, took*3/2)
	}
}

// defersStreamsLocked reports whether a drain makes new streams wait for the next holder.
//
// A busy id might never be without a stream, so new ones wait while all open ones are expected to end. An older one may
// never end, and must not make the id unavailable. New streams are then admitted for as long as they have time to finish.
func (h *Held) defersStreamsLocked() bool {
	d, now := h.waiting, time.Now()
	if !d.lastsAt(now) {
		return false
	}
	overdue := func(s *servedStream) bool { return s.phase != phaseIdle && now.Sub(s.since) > d.usual }
	return d.deadline.Sub(now) < d.usual || !h.hasStreamLocked(overdue)
}

// awaitRequests lets the HTTP requests of an id that moves finish, until ctx ends. A response that has begun may never
// end, as with server-sent events, so it gets only shortStream after the last of the others has begun.
func (h *Held) awaitRequests(ctx context.Context) {
	running := func(s *servedStream) bool { return s.phase == phaseAdmitted || s.phase == phaseRequest }
	unanswered := func(s *servedStream) bool { return running(s) && !s.answered.Load() }
	for answered := false; !answered && ctx.Err() == nil; {
		soon, cancel := context.WithTimeout(ctx, poll) // a write signals no change
		answered = h.await(soon, func() bool { return !h.hasStreamLocked(unanswered) })
		cancel()
	}
	ctx, cancel := context.WithTimeout(ctx, shortStream)
	defer cancel()
	h.await(ctx, func() bool { return !h.hasStreamLocked(running) })
}

// openStreams are the streams that the end of this process would cut.
type openStreams struct {
	mu  sync.Mutex
	all map[context.Context]bool // the contexts of netconn.Stream.Ended; true: it is there for a guest
}

// trackStream notes a stream of this program for AwaitStreams.
func (p *program) trackStream(stream net.Conn) { p.open.add(stream.(netconn.Stream).Ended(), false) }

// TrackForGuest has AwaitStreams wait for a context: that of a stream which the node relays, or one that ends when a guest
// opens no further streams through this node.
func (p *program) TrackForGuest(ended context.Context) { p.open.add(ended, true) }

func (o *openStreams) add(ended context.Context, forGuest bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.all == nil {
		o.all = map[context.Context]bool{}
	}
	o.all[ended] = forGuest
	context.AfterFunc(ended, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.all, ended)
	})
}

func (o *openStreams) list(onlyForGuests bool) (open []context.Context) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for ended, forGuest := range o.all {
		if ended.Err() == nil && (forGuest || !onlyForGuests) {
			open = append(open, ended)
		}
	}
	return open
}

// AwaitStreams returns when the streams that are open now have ended, or when ctx has. It covers those that the program
// has served, has opened, and relays for guests. A stream whose handler has returned counts until its caller has read it.
//
// A guest opens streams through its node until it learns of the drain, so AwaitStreams also waits for those later ones.
func (p *program) AwaitStreams(ctx context.Context) {
	open := p.open.list(false)
	p.RetireConnections()
	for ; len(open) > 0; open = p.open.list(true) {
		for _, ended := range open {
			select {
			case <-ended.Done():
			case <-ctx.Done():
				return
			}
		}
	}
}

// RetireConnections closes the present HTTP connections from and to this program: idle ones at once, and the others
// after their responses.
func (p *program) RetireConnections() {
	p.pool.retire()
	for _, h := range p.heldIf(func(*Held) bool { return true }) {
		h.retireConnections()
	}
}

func (h *Held) retireConnections() {
	var idle []*servedStream
	h.mu.Lock()
	for s := range h.streams {
		if s.last = true; s.phase == phaseIdle {
			idle = append(idle, s)
		}
	}
	h.mu.Unlock()
	for _, s := range idle {
		_ = s.Close()
	}
}
