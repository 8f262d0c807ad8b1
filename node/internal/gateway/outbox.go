package gateway

import (
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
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
	drained  chan struct{} // see Drained; nil: nobody waits
}

// setAside counts a message that a hold keeps outside the queue, so that it takes its share of the memory.
func (o *outbox) setAside(it *item) { o.dlv.cost += it.size + itemCost }

// forget undoes setAside.
func (o *outbox) forget(it *item) { o.dlv.cost -= it.size + itemCost }

// noteRefused makes Drained wait until a frame of this size fits.
func (o *outbox) noteRefused(size int) { o.refused = size }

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

func (w *writer) drainedLocked() { w.signalDrained(w.s.g.cfg.queueBytes, w.s.closing) }

// fitsLocked reports whether a deliver frame of size bytes may be queued. Each session may queue
// queueBytes, and borrows from the reserve up to most. So a client that falls behind for a
// moment loses nothing. Clients that do not read take no more than queueBytes each and the reserve
// together. One message may exceed that: an empty queue accepts any, and the size of JSON is an
// estimate.
func (w *writer) fitsLocked(size, most int) bool {
	s := w.s
	cfg := &s.g.cfg
	more := w.dlv.cost - s.replayer.backlog + size + itemCost - cfg.queueBytes - w.borrowed
	if w.dlv.cost == 0 || more <= 0 {
		return true
	}
	s.out.borrowLocked()
	most += 2 * max(0, cfg.MaxPayload-wire.MaxPayload) // so that the largest message needs no empty queue
	return w.borrow(s.g, more, most-cfg.queueBytes)
}

// giveBackLocked returns what was borrowed once the queue fits without.
func (w *writer) giveBackLocked() {
	s := w.s
	w.drainedLocked()
	s.out.recountLocked()
	s.replayer.shrink(w.dlv.cost)
	w.repay(s.g, s.replayer.backlog)
}

// Drained returns a channel that is closed once the frame that was refused last fits, and half of
// the queue is free. It is also closed when the session ends.
func (w *writer) Drained() <-chan struct{} {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	c := w.drainSignal()
	w.drainedLocked()
	return c
}

func (w *writer) hasRoomLocked(o *offer) bool {
	cfg := &w.s.g.cfg
	if !w.s.out.hasRoomLocked(o.stored) {
		o.size = cfg.queueBytes // so that Drained waits for an empty queue
		return false
	}
	most := cfg.queueMost
	switch o.room {
	case transport.Spare:
		return w.dlv.cost == 0 || w.dlv.cost+o.size+itemCost <= cfg.queueBytes
	case transport.Ample:
		most *= ampleTimes
	case transport.Wide:
		return w.fitsLocked(o.size, ampleTimes*most/2)
	}
	if w.dlv.cost+o.size >= cfg.queueBytes {
		most += w.s.out.burstRoomLocked()
	}
	return w.fitsLocked(o.size, most)
}

func (w *writer) controlLocked(f *wire.Frame) {
	s := w.s
	if err := w.ctl.addTo(s.out.chunkFor(&w.ctl, s.conn.Size(f)), s.conn.Codec, f); err != nil { // only a type without a name fails, and all of ours have one
		s.g.log.Error("control frame not encoded", "type", f.Type, "err", err)
	}
	w.crowdedLocked()
}

// awaitRoom stops reading from a client that sends faster than it reads its answers, until most
// answers are written or the client proves to read nothing at all.
func (w *writer) awaitRoom() {
	s := w.s
	s.mu.Lock()
	if s.closing || !w.crowded.Load() {
		s.mu.Unlock()
		return
	}
	room := make(chan struct{})
	w.room = room
	s.mu.Unlock()
	s.g.st.HeldUp.Add(1)
	t := time.NewTimer(s.g.cfg.writeTimeout)
	defer t.Stop()
	select {
	case <-room:
	case <-t.C: // the writer has met its own time-out, or control closes the session
	case <-s.fenced:
	}
}

// crowdedLocked notes whether many answers wait to be written.
func (w *writer) crowdedLocked() {
	w.s.out.recountLocked()
	switch {
	case w.ctl.cost > w.s.g.cfg.queueBytes/2:
		w.crowded.Store(true)
	case w.ctl.cost <= w.s.g.cfg.queueBytes/4 && w.crowded.Load():
		w.crowded.Store(false)
		if w.room != nil {
			close(w.room)
			w.room = nil
		}
	}
}
