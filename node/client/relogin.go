package client

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
	"imroute/node/internal/transport/slotmux"
)

// A held id never reconnects by itself, because only package hold knows whether it may still have the id. This file
// has the login that the id asks for when its guest changes its node.

// dispatchGate lets a held id pause between two messages. Each side sets its own field before it reads the other's, so
// either a message waits, or the pause finds it running.
type dispatchGate struct {
	running atomic.Bool
	pause   atomic.Pointer[chan struct{}] // closed at its end; nil: there is none
}

func (g *dispatchGate) enter() {
	for {
		g.running.Store(true)
		pause := g.pause.Load()
		if pause == nil {
			return
		}
		g.leave()
		<-*pause
	}
}

func (g *dispatchGate) leave() { g.running.Store(false) }

// Pause implements handover.Session.
func (h heldSession) Pause(ctx context.Context) (resume func()) {
	g, pause := &h.c.gate, make(chan struct{})
	g.pause.Store(&pause)
	for g.running.Load() && clock.Sleep(ctx, 5*time.Millisecond) {
	}
	h.Flush(ctx)
	return func() {
		g.pause.CompareAndSwap(&pause, nil)
		close(pause)
	}
}

// stateAge adds to a login how long ago the program asked for the id. A relogin goes on counting, so that an older login
// which arrives after it still gives way.
func stateAge(login *wire.Frame, h *handover.Link) {
	if h.OfConn {
		login.Sent = slotmux.Sent()
	}
	login.AgeMS = uint32(min(max((clock.Now()-h.Began).Milliseconds(), 1), math.MaxUint32))
}

// mayRelogin reports whether this may be an id of a guest that changes its node. An id in its node's process never does,
// and neither does the id in whose name a program sends.
func (c *Client) mayRelogin() bool {
	return c.cfg.Holder != nil && c.cfg.Holder.Login != 0 && !c.callsNode.Load()
}

// Relogin implements handover.Session.
func (h heldSession) Relogin(ctx context.Context) error {
	c, l := h.c, &h.c.loop
	outcome := make(chan error, 1)
	c.post(func() {
		if l.stopping {
			outcome <- ErrClosed
			return
		}
		l.relogin, l.leaving = outcome, wire.Superseded // unlike a spare login, this one replaces a session that works
		c.login()
	})
	defer context.AfterFunc(ctx, func() {
		c.post(func() {
			if l.relogin == outcome {
				l.next.timeOutLogin()
			}
		})
	})()
	select {
	case err := <-outcome:
		return err
	case <-c.done:
		return c.Err()
	}
}

func (l *loop) endRelogin(err error) {
	if l.relogin != nil {
		l.relogin <- err
		l.relogin, l.leaving = nil, wire.None
	}
}

// leaveToHolder reports whether a held id decides itself what follows the end of a session. was says that it was the
// current one.
func (c *Client) leaveToHolder(s *session, e *ending, was bool) bool {
	l := &c.loop
	if !s.again || s.state != loggingIn {
		return was && c.cfg.Holder.Detached()
	}
	if l.cur != nil && l.cur.slot != nil { // the failed login has taken its place
		c.in.slot.Store(l.cur.slot)
		l.cur.slot.Grant()
	}
	l.endRelogin(&wire.Error{Code: e.code, Text: e.text})
	return true
}
