package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/own"
	"imroute/node/trace"
)

// maxRepeats bounds how many repeats of one message wait for its result.
const maxRepeats = 8

// coarseExpiry is the time-out from which on a message expires by the coarse clock. Reading the
// real clock costs as much as queueing, and a sender that waits longer loses nothing by a tick.
const coarseExpiry = 2 * time.Second

// Deliver encodes m into the session's queue. It copies m.Payload once, keeps nothing of m and does
// not block.
//
// None means accepted. If m.Ack is owner or client, to.Receipt follows exactly once, perhaps before
// Deliver returns:
//
//	Delivered  the message was written (owner) or acknowledged (client) while the lease held
//	Unknown    writing began, and the rest is not known
//	Timeout    m.LeftMS passed first
//	NotOwner   the session ended before a byte of the message was written
//
// Another code is final, and no receipt follows:
//
//	NotOwner    the session closes, or m.Epoch is another one
//	Overloaded  a queue is full
//	TooLarge    the payload is over the limit
//	BadRequest  the sender, instance or counter is missing
//	OutOfOrder  a later message of that sender was accepted before; not for requests to a service
//
// For a message id that was accepted before, Deliver returns the result of the first one, Delivered
// included, or Unknown if that is forgotten. A repeat without ack is accepted and dropped.
//
// With a cork, a writer that would have to start waits for cork.Release.
func (s *Session) Deliver(m *wire.Forward, to own.Receipt, cork *own.Cork) wire.Code {
	if len(m.Payload) > s.g.cfg.MaxPayload {
		s.g.st.drop(DropTooLarge, 1)
		return wire.TooLarge
	}
	var expires time.Duration
	coarse := s.g.coarseNow()
	switch left := time.Duration(m.LeftMS) * time.Millisecond; {
	case left <= 0:
	case left < coarseExpiry:
		expires = s.g.now() + left
	default:
		expires = coarse + tick + left
	}
	if s.spoken != nil {
		return s.deliverLetter(m, to, expires)
	}
	s.mu.Lock()
	code, notes := s.deliverLocked(m, waiter{to, m.Ref}, expires, coarse)
	if code == wire.None {
		s.wakeOrHoldLocked(cork)
	}
	s.mu.Unlock()
	tell(notes)
	return code
}

// wakeOrHoldLocked starts a writer, or leaves that to a cork.
func (s *Session) wakeOrHoldLocked(cork *own.Cork) {
	switch {
	case s.writing || s.held:
	case cork == nil:
		s.wakeLocked()
	default:
		s.held = true
		cork.Add(s)
	}
}

// Uncork lets the writer start that a cork held back.
func (s *Session) Uncork() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = false
	s.wakeLocked()
}

func (s *Session) deliverLocked(m *wire.Forward, w waiter, expires, now time.Duration) (wire.Code, []note) {
	epoch := s.epoch
	if epoch == 0 {
		epoch = m.Epoch
	}
	if s.closing || epoch == 0 || m.Epoch != 0 && m.Epoch != epoch {
		s.g.st.drop(DropClosed, 1)
		return wire.NotOwner, nil
	}
	if m.Instance == 0 || m.Counter == 0 || m.From == "" {
		return wire.BadRequest, nil // clients close the connection over such a frame
	}
	state, from, first := s.dedupe.look(m.Instance, m.Counter)
	if m.Kind == wire.ToService && state != repeated {
		state = fresh // see tookAnyOrder
	}
	if state != fresh {
		return s.notFreshLocked(state, first, m.Ack, w), nil
	}
	code, notes := s.roomLocked(m.Ack, s.conn.DeliverSize(m), now)
	if code != wire.None {
		return code, notes
	}
	c := s.dlv.room(s.conn.DeliverSize(m))
	before := len(c.buf)
	b, err := s.conn.AppendDeliver(c.buf, m, epoch)
	if err != nil {
		s.g.st.drop(DropTooLarge, 1)
		return wire.BadRequest, notes
	}
	c.buf = b
	p := s.awaitLocked(wire.MessageID{Instance: m.Instance, Counter: m.Counter}, m.Ack, w, expires)
	if m.Kind == wire.ToService {
		s.dedupe.tookAnyOrder(from, m.Instance, m.Counter, p)
	} else {
		s.dedupe.took(from, m.Instance, m.Counter, p)
	}
	s.dlv.added(c, before, p, expires)
	s.latest.add(m.From, len(m.Payload), now)
	if m.Traced {
		s.traceLocked(trace.Of(trace.Queued, m), p)
	}
	return wire.None, notes
}

// roomLocked reports whether a deliver frame of size bytes fits the session's queues: None or
// Overloaded.
func (s *Session) roomLocked(ack wire.AckMode, size int, now time.Duration) (wire.Code, []note) {
	var notes []note
	if ack == wire.AckClient && len(s.unacked) >= s.g.cfg.maxUnacked {
		if notes = s.expireUnackedLocked(now, nil); len(notes) == 0 {
			s.g.st.drop(DropUnacked, 1)
			return wire.Overloaded, nil
		}
	}
	if !s.fitsLocked(size) {
		s.g.st.drop(DropQueueFull, 1)
		return wire.Overloaded, notes
	}
	return wire.None, notes
}

// awaitLocked notes that w waits for the outcome of a message that is about to be queued. Without
// ack it returns nil.
func (s *Session) awaitLocked(id wire.MessageID, ack wire.AckMode, w waiter, expires time.Duration) *awaited {
	if ack == wire.AckNone {
		return nil
	}
	p := &awaited{id: id, first: w, expires: expires, client: ack == wire.AckClient}
	if p.client {
		if s.unacked == nil {
			s.unacked = make(map[wire.MessageID]*awaited)
		}
		s.unacked[id] = p
	}
	return p
}

func (s *Session) notFreshLocked(state idState, first *seen, ack wire.AckMode, w waiter) wire.Code {
	if state == overtaken {
		s.g.st.drop(DropOutOfOrder, 1)
		return wire.OutOfOrder
	}
	s.g.st.drop(DropDuplicate, 1)
	switch {
	case ack == wire.AckNone:
		return wire.None
	case state == forgotten:
		return wire.Unknown
	case first.p == nil:
		return first.code
	case len(first.p.more) >= maxRepeats:
		return wire.Overloaded
	}
	first.p.more = append(first.p.more, w)
	return wire.None
}

// Awaits reports whether the outcome of a message that this session accepted is still open. It
// costs a lock and a look-up.
func (s *Session) Awaits(id wire.MessageID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unacked[id] != nil {
		return true
	}
	if from := s.dedupe.sender(id.Instance); from != nil {
		if i, ok := from.find(id.Counter); ok {
			return from.seen[i].p != nil
		}
	}
	return false
}

// onAck handles the client's acknowledgement of a message.
func (s *Session) onAck(id wire.MessageID) {
	code := wire.Unknown
	checked := s.g.cfg.Journal.Now()
	if s.g.cfg.Backend.LeaseLeft() > 0 {
		code = wire.Delivered
		if s.g.cfg.Journal != nil {
			s.journal("told", checked, []wire.MessageID{id})
		}
	}
	var some [2]note // on the stack: there are more only if the message came several times
	notes := some[:0]
	s.mu.Lock()
	if p := s.unacked[id]; p != nil && p.taken { // the client cannot have what was not written
		notes = s.resolveLocked(p, code, notes)
	}
	s.mu.Unlock()
	if len(notes) == 0 {
		s.g.st.drop(DropStrayAck, 1)
	}
	tell(notes)
}

// resolveLocked sets the outcome of p and appends the receipts to be given.
func (s *Session) resolveLocked(p *awaited, code wire.Code, notes []note) []note {
	if p.done {
		return notes
	}
	p.done = true
	if p.client {
		delete(s.unacked, p.id)
	}
	s.traceEnd(p, code)
	s.dedupe.resolved(p, code)
	notes = append(notes, note{p.first, code, s.client})
	for _, w := range p.more {
		notes = append(notes, note{w, code, s.client})
	}
	p.more = nil
	return notes
}

// expireUnackedLocked gives up on written messages whose sender no longer waits for the
// acknowledgement.
func (s *Session) expireUnackedLocked(now time.Duration, notes []note) []note {
	for _, p := range s.unacked {
		if p.taken && p.expires != 0 && p.expires <= now {
			notes = s.resolveLocked(p, wire.Timeout, notes)
		}
	}
	return notes
}

// expireParked drops messages that waited for the lease for too long.
func (s *Session) expireParked(now time.Duration) {
	var notes []note
	s.mu.Lock()
	if !s.closing {
		kept := s.dlv.chunks[:0]
		for _, c := range s.dlv.chunks {
			if notes = s.expireChunkLocked(c, now, notes); len(c.items) > 0 {
				kept = append(kept, c)
			} else {
				c.release()
			}
		}
		clear(s.dlv.chunks[len(kept):])
		s.dlv.chunks = kept
	}
	s.mu.Unlock()
	tell(notes)
}

func (s *Session) expireChunkLocked(c *chunk, now time.Duration, notes []note) []note {
	before := c.cost()
	n := c.removeExpired(now, func(p *awaited) { notes = s.resolveLocked(p, wire.Timeout, notes) })
	if n > 0 {
		s.dlv.cost -= before - c.cost()
		s.giveBackLocked()
		s.g.st.drop(DropExpired, n)
	}
	return notes
}
