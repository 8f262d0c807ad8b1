package writerconn

import (
	"bufio"
	"cmp"
	"context"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/store"
)

// This file has the writer's side of a connection, in the direction to the node.

// outlet adds a connection to the fanout of a term.
func (w *Server) outlet(term *Term, at store.At, news chan struct{}) *outlet {
	for {
		f := w.fanout.Load()
		if f != nil && f.serves(term.Number) {
			return f.open(at, news)
		}
		w.fanout.CompareAndSwap(f, newFanout(term.Store, term.Number))
	}
}

// Wake follows a batch. It wakes the connections that have answers, and that of this node, which no
// network can hold up. The first of them routes the changes, and so wakes the others that get some.
func (w *Server) Wake() {
	for conn := range w.conns.Range {
		s := conn.(*served)
		s.mu.Lock()
		answered := len(s.answers)+len(s.refusals) > 0
		s.mu.Unlock()
		if answered || s.local {
			work.Wake(s.news)
		}
	}
}

// feed writes the changes that the node needs, and the answers. Those of a batch share one write.
func (s *served) feed() (err error) {
	s.w.conns.Store(s, nil)
	defer s.w.conns.Delete(s)
	alive := time.NewTimer(clock.UntilTick(aliveEvery))
	defer alive.Stop()
	for d := (delivery{more: true}); err == nil; {
		if !d.more {
			select {
			case <-s.news:
			case <-alive.C:
				alive.Reset(clock.UntilTick(aliveEvery))
			case <-s.ctx.Done():
				return context.Cause(s.ctx)
			}
		}
		s.mu.Lock()
		answers := s.answers
		s.answers = nil
		s.mu.Unlock()
		if d, err = s.outlet.next(s.ctx); err != nil {
			return err
		}
		writeDelivery(s.out, &d)
		d.changes = nil
		for i := range answers {
			_ = writeAnswer(s.out, &answers[i])
		}
		s.writeRefusals()
		_ = writeBlock(s.out, frameAlive, nil)
		err = cmp.Or(s.out.Flush(), s.w.writer.CutOff()) // Flush also returns the errors of earlier writes
	}
	return err
}

// writeDelivery writes changes, and a progress frame wherever some are left out. A node that has
// named no interests gets nothing but changes. The next flush returns the error.
func writeDelivery(out *bufio.Writer, d *delivery) {
	at, now := d.from, clock.Now()
	if d.confirmed > 0 {
		writeProgress(out, progress{at, d.confirmed, now})
	}
	for i := range d.changes {
		c := &d.changes[i]
		if c.after != at {
			writeProgress(out, progress{c.after, 0, now})
		}
		_, at = writeChange(out, &c.Change), c.At
	}
	if d.selective {
		writeProgress(out, progress{d.upto, 0, now})
	}
}

func writeProgress(out *bufio.Writer, p progress) {
	_ = endFrame(out, appendNumbers(beginFrame(out, frameProgress), uint64(p.at), p.confirmed, uint64(p.now)))
}

// read takes a frame in which the node says what it needs.
func (o *outlet) read(kind byte, body []byte) error {
	switch kind {
	case frameWant:
		w, err := readWant(body)
		if err != nil {
			return err
		}
		o.want(w)
	case frameUnwant:
		n, err := readNumbers(body, 1)
		if err != nil {
			return err
		}
		o.unwant(Interest(n[0]))
	case frameOnly:
		o.selectOnly()
	}
	return nil
}
