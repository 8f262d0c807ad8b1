package gateway

import (
	"slices"

	"imroute/mesh/wire"
)

// outbox has the frames that wait to be written to a session's client. Session.mu guards it.
//
// Invariant: its memory is bounded. The messages take no more than the session's own limit plus what it has borrowed
// from the gateway's reserve, except for a lone one, and for a replay, which counts in package replay. The loan goes back
// as soon as they fit without it. Answers have a queue of their own, so that no backlog of messages delays them, and the
// session stops reading requests while that is long.
type outbox struct {
	ctl  queue         // all frames but deliver frames
	room chan struct{} // the read goroutine waits for ctl to empty; nil: it does not

	dlv      queue         // deliver frames
	borrowed int           // bytes taken from the reserve
	refused  int           // size of the last frame that Queue had no room for
	drained  chan struct{} // see Session.Drained; nil: nobody waits
}

// drainSignal returns the channel that signalDrained closes next.
func (o *outbox) drainSignal() <-chan struct{} {
	if o.drained == nil {
		o.drained = make(chan struct{})
	}
	return o.drained
}

// signalDrained wakes those who wait for room, if there is enough within the session's own limit, or if it closes. The
// reserve may be used up, so it does not count. An empty queue takes any frame.
func (o *outbox) signalDrained(limit int, closing bool) {
	if o.drained != nil && (closing || o.dlv.cost <= max(0, min(limit/2, limit-o.refused-itemCost))) {
		close(o.drained)
		o.drained = nil
	}
}

// keepAnswers saves the first n frames of a chunk for flushFinal, after a write that failed before its first byte.
// Otherwise the client would get later answers without these.
func (o *outbox) keepAnswers(c *chunk, n int) {
	if n == 0 {
		return
	}
	kept := &chunk{buf: slices.Clone(c.buf[:c.items[n-1].end]), items: slices.Clone(c.items[:n])}
	o.ctl.chunks = slices.Insert(o.ctl.chunks, 0, kept)
	o.ctl.cost += kept.cost()
}

// borrow reports whether the reserve has lent at least more bytes, without raising the whole loan above most.
func (o *outbox) borrow(g *Gateway, more, most int) bool {
	left := most - o.borrowed
	if more > left {
		return false
	}
	more = min(max(more, loan), left)
	if !g.reserve.Take(more) {
		return false
	}
	o.borrowed += more
	return true
}

// repay returns the loan once the queue fits without it. backlog is the part of the queue that a replay accounts for.
func (o *outbox) repay(g *Gateway, backlog int) {
	if o.borrowed > 0 && o.dlv.cost-backlog <= g.cfg.queueBytes {
		g.reserve.Give(o.borrowed)
		o.borrowed = 0
	}
}

func (s *Session) drainedLocked() { s.signalDrained(s.g.cfg.queueBytes, s.closing) }

// fitsLocked reports whether a deliver frame of size bytes may be queued. Each session may queue
// queueBytes, and borrows from the reserve up to most. So a client that falls behind for a
// moment loses nothing. Clients that do not read take no more than queueBytes each and the reserve
// together. One message may exceed that: an empty queue accepts any, and the size of JSON is an
// estimate.
func (s *Session) fitsLocked(size, most int) bool {
	cfg := &s.g.cfg
	more := s.dlv.cost - s.replay.backlog + size + itemCost - cfg.queueBytes - s.borrowed
	if s.dlv.cost == 0 || more <= 0 {
		return true
	}
	s.out.borrowLocked()
	most += 2 * max(0, cfg.MaxPayload-wire.MaxPayload) // so that the largest message needs no empty queue
	return s.borrow(s.g, more, most-cfg.queueBytes)
}

// giveBackLocked returns what was borrowed once the queue fits without.
func (s *Session) giveBackLocked() {
	s.drainedLocked()
	s.out.recountLocked()
	s.replay.shrink(s.dlv.cost)
	s.repay(s.g, s.replay.backlog)
}
