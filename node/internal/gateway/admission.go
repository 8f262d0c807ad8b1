package gateway

import (
	"context"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// A connection over a limit runs as a session like any other, up to its first frame, and gets
// `busy`. The places of guard.Conns bound how many do.

const (
	textLoginRate = "too many logins at once: wait for retry_ms"
	textFull      = "this node has as many clients as it may: try another one, or wait for retry_ms"
	textDismissed = "too many connections have not logged in, and this one was the oldest: wait for retry_ms"
)

// refusalWait is how long a refused connection may take to send its first frame. That frame shows
// in which form the client understands the answer.
const refusalWait = 250 * time.Millisecond

// refuseEarly returns why a new connection cannot log in, whatever it sends. It takes nothing from
// any limit, because health checks and other silent connections are no logins.
func (l *loginState) refuseEarly(f *wire.Frame) *wire.Error {
	s := l.s
	if s.role.program != nil {
		return nil
	}
	g := s.g
	why := l.checkSessions()
	if why == nil && g.isOverRate() {
		why = g.overRate()
	}
	if why == nil {
		return nil
	}
	if g.tlsOf(s.conn.front) == nil { // a handshake takes longer, and nothing can be said without it
		s.mu.Lock()
		if !s.closing { // under the lock, so that it cannot undo the interrupt of Close
			s.conn.SetReadDeadline(time.Now().Add(refusalWait))
		}
		s.mu.Unlock()
	}
	_ = s.conn.readLogin(f)
	return why
}

// mayTry bounds the attempts to log in, before their tokens are checked.
func (l *loginState) mayTry() *wire.Error {
	if limit := l.s.g.attempts; limit != nil && !limit.AllowN(l.s.g.cfg.clock.Now(), 1) {
		return l.s.g.overRate()
	}
	return l.checkSessions() // others may have logged in since this connection came
}

func (l *loginState) checkSessions() *wire.Error {
	if l.s.out.takePlace() {
		return nil
	}
	l.s.g.st.drop(DropMaxSessions, 1)
	return &wire.Error{Code: wire.Busy, Text: textFull}
}

// takePlace only looks, because guard.Conns counts the connection once it is trusted.
func (o *socket) takePlace() bool {
	g := o.s.g
	conns := g.conns.Trusted()
	all, holders := g.slots.read()
	return conns+all-holders < g.cfg.MaxSessions && conns < g.cfg.MaxConnections
}

// slotCount has the slots that count towards MaxSessions, which those of programs do not. A connection's first slot
// takes the place of the connection itself, so that one connection can carry MaxSessions of them.
type slotCount struct {
	mu      sync.Mutex
	all     int
	holders int // the connections that carry them
}

func (n *slotCount) read() (all, holders int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.all, n.holders
}

// takePlace takes one of the places that the connections leave, until uncount.
func (sl *slot) takePlace() bool {
	places := sl.s.g.cfg.MaxSessions - sl.s.g.conns.Trusted()
	n := &sl.s.g.slots
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case sl.c.counted == 0:
		n.holders++
	case n.all-n.holders >= places:
		sl.full.Store(true)
		return false
	}
	n.all++
	sl.c.counted++
	sl.counted = true
	return true
}

func (sl *slot) uncount() {
	if !sl.counted {
		return
	}
	n := &sl.s.g.slots
	n.mu.Lock()
	defer n.mu.Unlock()
	n.all--
	if sl.c.counted--; sl.c.counted == 0 {
		n.holders--
	}
}

func (g *Gateway) isOverRate() bool {
	return g.limiter != nil && g.limiter.TokensAt(g.cfg.clock.Now()) < 1
}

func (g *Gateway) overRate() *wire.Error {
	g.st.drop(DropAdmission, 1)
	return &wire.Error{Code: wire.Busy, Text: textLoginRate}
}

// startWait is how long a node may take for the first lease of an incarnation, before it refuses the
// clients of a transport.Protocol. They cannot be told to come back in a moment, and some give up when they are refused.
const startWait = 5 * time.Second

// restartWait is how long a node that knows no other node holds back all other logins. It knows none until it has read its
// log. A refusal would then send the clients to the addresses that they have learned, of which some may be outdated.
const restartWait = 500 * time.Millisecond

// awaitAccepting waits until the node takes logins, and otherwise returns why it does not. It waits only for a lease, and
// only until the node has lacked one for the duration most.
func (g *Gateway) awaitAccepting(ctx context.Context, most time.Duration) *wire.Error {
	for {
		changed := *g.refusingChanged.Load()
		why := g.refusal()
		left := time.Duration(g.refusingSince.Load()) + most - g.now()
		if why == nil || why.Code != wire.NoQuorum || left <= 0 || ctx.Err() != nil {
			return why
		}
		waiting, stop := context.WithCancel(ctx)
		over := g.cfg.clock.AfterFunc(left, stop)
		select {
		case <-changed:
		case <-waiting.Done():
		}
		over.Stop()
		stop()
	}
}

// awaitRestart delays a login as restartWait says. A slot must not wait, because it shares its connection.
func (l *loginState) awaitRestart() {
	s := l.s
	if s.g.refusal() == nil || s.Transport() == transportSlot || len(s.g.alternatives(s.Transport())) > 0 {
		return
	}
	ctx, done := l.untilClosed()
	defer done()
	_ = s.g.awaitAccepting(ctx, restartWait) // checkLogin asks again
}
