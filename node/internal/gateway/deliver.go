package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/routing/ownership"
)

// coarseExpiry is the time-out from which on a message expires by the coarse clock. Reading the
// real clock costs as much as queueing, and a sender that waits longer loses nothing by a tick.
const coarseExpiry = 2 * time.Second

// Deliver encodes m into the session's queue. It copies m.Payload once, keeps nothing of m and does
// not block.
//
// None means accepted. If m.Ack is owner or client, to.Receipt follows exactly once, perhaps before
// Deliver returns:
//
//	Delivered   the client confirmed the message while the lease held. For ack owner, a write is enough if
//	            the client sends no receipts
//	Refused     the client's application refused a message with ack client
//	Unknown     writing began, and the rest is not known
//	Superseded  likewise, but the client has logged in again and would drop a repeat
//	Timeout     m.LeftMS passed first
//	NotOwner    the session ended before a byte of the message was written
//
// Another code is final, and no receipt follows:
//
//	NotOwner    the session closes, or m.Epoch is another one
//	Overloaded  a queue is full
//	Forbidden   the message is uninvited, and the client would not see its sender
//	Gone        the message is only for devices
//	TooLarge    the payload is over the limit
//	BadRequest  the sender, instance or counter is missing
//	OutOfOrder  a later message of that sender was accepted before; not for requests to a service
//
// For a message id that was accepted before, Deliver returns the result of the first one, Delivered
// included, or Unknown if that is forgotten. A repeat without ack is accepted and dropped.
//
// With a cork, a writer that would have to start waits for cork.Release.
func (s *Session) Deliver(m *wire.Forward, to ownership.Receipt, cork *ownership.Cork) wire.Code {
	if len(m.Payload) > s.g.cfg.MaxPayload {
		s.g.st.drop(DropTooLarge, 1)
		return wire.TooLarge
	}
	if m.IsCancellation() && s.slot() == nil { // only holders act on it, and MQTT would take it for a message
		return wire.Delivered
	}
	if mqttmsg.IsForDevices(m.Props) && !s.IsDevice() {
		return wire.Gone
	}
	return s.proto.deliver(m, to, cork)
}

// refusesUninvited reports whether m is uninvited here.
func (s *Session) refusesUninvited(m *wire.Forward) bool {
	isAnswer := m.Re != 0 && s.Protocol() == nil // an SDK gives it only to the request, whereas MQTT makes it a message
	return m.Uninvited && !isAnswer && !access.MayGetUninvited(s, m.From, m.Relay)
}

// expiryOf returns when the sender of m stops waiting, on the clock of Gateway.now; 0: never.
func (s *Session) expiryOf(m *wire.Forward) time.Duration {
	left := time.Duration(m.LeftMS) * time.Millisecond
	switch {
	case left <= 0:
		return 0
	case left < coarseExpiry:
		return s.g.now() + left
	}
	return s.g.coarseNow() + tick + left
}

// wakeOrHoldLocked starts a writer, or leaves that to a cork.
func (s *Session) wakeOrHoldLocked(cork *ownership.Cork) {
	switch {
	case cork == nil:
		s.out.wakeLocked() // also if another sender's cork holds the writer
	case s.writing || s.heldBy == cork:
	default:
		s.heldBy = cork
		cork.Add(s)
	}
}

// Uncork has the messages written that a cork held back. It does not block, but may give receipts.
func (s *Session) Uncork() {
	s.mu.Lock()
	s.heldBy = nil
	s.out.unlockAndWrite(messages)
}

// Awaits reports whether the outcome of a message that this session accepted is still open. It
// costs a lock and a look-up.
func (s *Session) Awaits(id wire.MessageID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.outcomes.unacked[id] != nil {
		return true
	}
	if from := s.dedupe.sender(id.Instance); from != nil {
		if i, ok := from.find(id.Counter); ok {
			return from.seen[i].p != nil
		}
	}
	return false
}

// onAck handles the client's acknowledgement of a message, or its receipt.
func (s *Session) onAck(id wire.MessageID) {
	code := wire.Unknown
	checked := s.g.cfg.Journal.Now()
	if s.g.cfg.Backend.LeaseLeft() > 0 {
		code = wire.Delivered
	}
	var some [4]receipt // on the stack, for the usual few
	due := some[:0]
	var confirmed []wire.MessageID // for the journal
	s.mu.Lock()
	if p := s.outcomes.unacked[id]; p == nil {
		due, confirmed = s.confirmLocked(id, code, due)
	} else if p.taken { // the client cannot have what was not written
		due = s.resolveLocked(p, code, due)
		if s.g.cfg.Journal != nil {
			confirmed = []wire.MessageID{id}
		}
	}
	end, last := s.deferredEnd, s.deferredEnd != nil && !s.outcomes.expectsAck()
	s.mu.Unlock()
	if code == wire.Delivered && len(confirmed) > 0 {
		s.journal("told", checked, confirmed)
	}
	if len(due) == 0 {
		s.g.st.drop(DropStrayAck, 1)
	}
	sendReceipts(due)
	if last {
		s.Close(end.Code, end.Text)
	}
}

// resolveLocked sets the outcome of p and appends the receipts to be given.
func (s *Session) resolveLocked(p *awaited, code wire.Code, due []receipt) []receipt {
	if !s.outcomes.resolve(p) {
		return due
	}
	s.traceEnd(p, code)
	s.dedupe.resolved(p, code)
	if p.listed {
		code = ownership.CountedElsewhere
	}
	due = append(due, receipt{p.first, code, s.client})
	for _, w := range p.more {
		due = append(due, receipt{w, code, s.client})
	}
	p.more = nil
	return due
}

// expireUnackedLocked gives up on written messages whose sender no longer waits for the
// acknowledgement or the receipt.
func (s *Session) expireUnackedLocked(now time.Duration, due []receipt) []receipt {
	for _, p := range s.outcomes.unacked {
		if p.taken && p.expires != 0 && p.expires <= now {
			due = s.resolveLocked(p, wire.Timeout, due)
		}
	}
	return s.expireUnconfirmedLocked(now, due)
}

// expireParked drops messages that waited for the lease for too long.
func (s *Session) expireParked(now time.Duration) {
	var due []receipt
	s.mu.Lock()
	if !s.closing {
		all := s.dlv.chunks
		s.dlv.chunks = nil
		for _, c := range all {
			if due = s.expireChunkLocked(c, now, due); len(c.items) > 0 {
				s.dlv.push(c)
			} else {
				c.release()
			}
		}
	}
	s.mu.Unlock()
	sendReceipts(due)
}

// expireTakenLocked takes expired messages out of a chunk that is about to be written. c may be nil.
func (s *Session) expireTakenLocked(c *chunk) []receipt {
	if c == nil || c.expires == 0 {
		return nil
	}
	return s.expireChunkLocked(c, s.g.now(), nil)
}

func (s *Session) expireChunkLocked(c *chunk, now time.Duration, due []receipt) []receipt {
	before, replayed := c.cost(), s.replay.bytesIn(c)
	n := c.removeExpired(now, func(p *awaited) { due = s.resolveLocked(p, wire.Timeout, due) })
	if n > 0 {
		s.dlv.cost -= before - c.cost()
		s.replay.backlog -= replayed - s.replay.bytesIn(c)
		s.giveBackLocked()
		s.g.st.drop(DropExpired, n)
	}
	return due
}
