package hold

import (
	"context"
	"net"
	"sync"
	"time"

	"imroute/node/internal/base/netconn"
)

// This file lets HTTP requests finish during a move, and streams before the process stops.

// shortStream is the time that a move gives the responses which have begun.
const shortStream = time.Second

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
