package client

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/direct"
)

// A silent node may be dead, busy, or behind a line that stalls. The Client cannot tell these apart, so
// it keeps the session and tries a spare login beside it. Whichever answers first wins.

const (
	// idleSpread is the most that an idle Client waits at random before a spare login, so that the
	// clients of a node that pauses briefly do not all dial.
	idleSpread = time.Second
	// maxLag bounds the round trip for which an idle Client allows.
	maxLag = 5 * time.Second

	unheardText = "the node was silent for too long"
)

// pongTimeout returns how long an idle Client waits for a pong before it suspects the node.
func (c *Client) pongTimeout(s *session) time.Duration {
	if c.cfg.DisableReconnect { // a mistake would end the Client
		return s.idle / 3
	}
	lag := min(time.Duration(s.lag.Load()), maxLag)
	return answerWithin + 2*lag + time.Duration(c.cfg.random()*float64(idleSpread))
}

// noteBusy takes the time for which a pong asks the Client to be patient. A pong without one ends it.
func (s *session) noteBusy(pong *wire.Frame) {
	var until int64
	if pong.RetryMS != 0 {
		s.pongs = pongs{} // it is no sign of a slow upload
		until = s.heard.Load() + int64(min(time.Duration(pong.RetryMS)*time.Millisecond, s.idle/3))
	}
	if !s.c.cfg.DisableReconnect && s.busyUntil.Swap(until) > until {
		s.c.poke()
	}
}

// silent reports whether s is suspected, and has not been heard since. s may be nil.
func (s *session) silent() bool { return s != nil && s.suspected.Load() > s.heard.Load() }

// unread reports whether the node's bytes wait for a reader that has not got to run yet.
func (s *session) unread() bool {
	conn := s.t.gated()
	return conn != nil && direct.Unread(conn.fd)
}

// suspect plans a spare login beside the current session.
func (c *Client) suspect(s *session, now int64) {
	l := &c.loop
	heard, before := s.heard.Load(), s.suspected.Swap(now)
	if heard-s.since >= int64(stableAfter) && (before == 0 || heard-before >= int64(s.idle)) {
		l.failures = 0
	}
	if l.next != nil || l.dueAt != never {
		return
	}
	l.beginRound(l.book.plan(s.addr, wire.RetryElsewhere, nil))
	l.here = 0
	l.dueAt = now + int64(c.pause(&ending{}))
	c.log.Info("the node is silent; trying another login", "node", s.node)
}

// sparing reports whether a login would only be a spare one.
func (l *loop) sparing() bool { return l.cur != nil && l.leaving == wire.None }

// trust calls off a planned spare login if the node has been heard again.
func (l *loop) trust() {
	if l.sparing() && !l.cur.silent() {
		l.dueAt = never
	}
}

// needless reports whether s is a spare login for a session that has come back to life.
func (s *session) needless() bool {
	return s.spareFor != nil && !s.spareFor.silent() && s.spareFor.ctx.Err() == nil
}
