package hold

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/netconn"
)

// This file has the rules for an id that stands for a connection: see Handler.Conn. DESIGN.md has the reasons.

const (
	// yieldTime is how long a taker waits for handlers whose context has ended and whose connection is closed. In
	// that time they can still refuse their messages.
	yieldTime = 100 * time.Millisecond
	// maxOutage limits the time for which such an id outlasts the lease. Usually its node gives up sooner.
	maxOutage = time.Minute
)

var errTakenOver = wire.Errorf(wire.Replaced, "another connection has taken the id")

// peerHasClosed reports whether the other end has closed a socket, with or without TLS. It returns false if it cannot know.
func peerHasClosed(c io.Closer) bool {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	socket, ok := c.(net.Conn)
	return ok && netconn.HungUp(socket)
}

// closedWait is how long a connection that its peer has closed waits for an id that is held. The same device's last
// connection may be about to end, and this one may have brought a message.
const closedWait = 2 * time.Second

// holdClosed is hold for a connection that its peer had closed before the call. The program may have accepted it late, as
// after a pause, so its age is unknown. It takes the id from nobody, and every other login takes the id from it.
func (p *program) holdClosed(ctx context.Context, id string, handler Handler, how login) (*Held, error) {
	how.ifFree = true
	pauses := backoff.Policy{First: 20 * time.Millisecond, Max: 500 * time.Millisecond, Jitter: backoff.Around}
	end := clock.Now() + closedWait
	for try := 0; ; try++ {
		h, err := p.hold(ctx, id, handler, how)
		if !errors.Is(err, client.ErrAlreadyOnline) || clock.Now() >= end || !clock.Sleep(ctx, pauses.Pause(try)) {
			return h, err
		}
	}
}

// adoptConn ties Handler.Conn to the id, if there is one. The handler must be fixed.
func (h *Held) adoptConn() {
	if h.handler.Conn == nil {
		return
	}
	h.hasConn.Store(true)
	h.program.conns.Add(1)
	context.AfterFunc(h.ctx, func() {
		h.program.conns.Add(-1)
		h.closeConn()
	})
	h.mu.Lock()
	contested := h.contested
	h.mu.Unlock()
	if contested {
		h.onContested()
	}
}

// closeConn returns when the connection is closed, if there is one.
func (h *Held) closeConn() {
	if h.hasConn.Load() {
		h.closeOnce.Do(func() { _ = h.handler.Conn.Close() }) // the program may have closed it already
	}
}

// onContested makes an id with a connection yield to its taker. A stop that is under way still gets its Finish.
func (h *Held) onContested() {
	h.mu.Lock()
	h.contested = true
	yields := h.hasConn.Load() && !h.yielding
	if yields {
		h.yieldLocked()
	}
	h.mu.Unlock()
	if !yields {
		return
	}
	defer h.leave()
	returned := h.link.Return() // first, or the next request would begin when the running handler returns
	h.change(func() { h.move.returned = append(h.move.returned, returned) })
	h.handlerContext() // later handlers must find it ended
	h.stopHandlers(errTakenOver)
	h.goHandlers(h.closeConn) // closing may block, as it does for TLS
}

// yieldLocked makes sure of a move that ends soon. The caller must call leave.
func (h *Held) yieldLocked() {
	h.yielding = true
	h.busy++
	if h.move == nil {
		m := h.beginMoveLocked(h.handler.FinishTimeout, 0)
		m.takeover = true
		go h.finish(m)
	}
	m := h.move
	m.final = true
	if m.takeover || h.handler.Finish == nil {
		time.AfterFunc(yieldTime, func() { h.advance(m, m.endLocked) })
	}
}

// HoldsConns reports whether an id has a Handler.Conn, so that it would outlast the lease.
func (p *program) HoldsConns() bool { return p.conns.Load() > 0 }

// endWithLease gives up the ids that cannot wait for a lease which has been missing since then. It returns their
// number.
func (p *program) endWithLease(since time.Duration) int {
	waits := p.HoldsConns() && clock.Now()-since < maxOutage && p.cfg.Host.LeaseMayReturn()
	outlast := waits || p.isGuest() // a guest takes them to another node
	lost := p.heldIf(func(h *Held) bool { return h.ctx.Err() == nil && !(outlast && h.hasConn.Load()) })
	if !waits {
		if len(lost) > 0 || p.HoldsConns() {
			p.cfg.Host.CloseAll()
		}
		return len(lost)
	}
	for _, h := range lost { // first all contexts, which the cluster does not wait for
		h.lose(h.causeOf(wire.LeaseLost))
	}
	for _, h := range lost {
		h.link.Abort(wire.LeaseLost)
	}
	for _, h := range p.heldIf(func(h *Held) bool { return h.hasConn.Load() }) {
		h.abortStreams()
	}
	return len(lost)
}

// abortStreams ends the present streams, whose handlers would go on serving callers. Later streams are not affected.
func (h *Held) abortStreams() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.streaming != nil {
		h.stopStreams()
		h.streaming = nil
	}
}
