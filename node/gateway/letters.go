package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/api/refusal"
	"imroute/node/internal/front"
	"imroute/node/own"
	"imroute/node/trace"
)

// The messages of a session with a front.Protocol wait as letters. They count towards the same
// queue as encoded frames, and the writer turns them into a chunk after it has checked the lease.

// letter is a queued front.Letter.
type letter struct {
	front.Letter
	size    int
	p       *awaited      // nil: nobody waits for the outcome
	expires time.Duration // on the clock of Gateway.now; 0: never
	trace   *trace.Step   // nil: the message is not traced
}

// deliverLetter is Deliver for a session with a protocol.
func (s *Session) deliverLetter(m *wire.Forward, o *offer, cork *own.Cork) wire.Code {
	if m.Epoch != 0 && m.Epoch != s.Epoch() {
		return wire.NotOwner
	}
	parcel, code := s.spoken.Accept(m)
	if code != wire.None {
		if s.CloseCode() != wire.None {
			return wire.NotOwner
		}
		return code
	}
	if m.Kind == wire.ToClient {
		o.id, o.expires = wire.MessageID{Instance: m.Instance, Counter: m.Counter}, s.expiryOf(m)
	}
	return s.post(parcel, o, cork)
}

// castLetter is DeliverCast and QueueShared for a session with a protocol.
func (s *Session) castLetter(c *own.Cast, cork *own.Cork) wire.Code {
	parcel, code := s.spoken.AcceptShared(c.Frame)
	if code != wire.None {
		return code
	}
	f := c.Frame.Frame()
	o := offer{ack: c.Ack, waiter: waiter{c.Receipt, c.Ref}}
	s.describe(&o, f)
	if c.Ack != wire.AckNone { // only a sender that waits repeats its message, or gives it up
		o.id, o.expires = wire.MessageID{Instance: f.Instance, Counter: f.ID}, s.expiryOfCast(c)
	}
	return s.post(parcel, &o, cork)
}

func (h host) Post(p front.Parcel, from string) wire.Code {
	return h.post(p, &offer{from: from, payload: p.Size}, nil)
}

// post queues a parcel, with the codes and receipts of Deliver.
func (s *Session) post(parcel front.Parcel, o *offer, cork *own.Cork) wire.Code {
	o.size, o.room, o.confirm = parcel.Size, parcel.Room, parcel.Confirm
	if o.id.Instance != 0 {
		o.repeats = inOrder
	}
	s.mu.Lock()
	code, admitted := s.admitLocked(o)
	if admitted {
		it := s.acceptLocked(o)
		s.spoken.letters = append(s.spoken.letters, letter{parcel.Letter, o.size, it.p, it.expires, it.trace})
		s.dlv.cost += o.size + itemCost
		s.wakeOrHoldLocked(cork)
	}
	s.mu.Unlock()
	tell(o.notes)
	if code == wire.Overloaded && parcel.Room == front.Ample && o.ack == wire.AckNone {
		s.Close(wire.SlowReader, "too many messages wait for this client, and none of them may be dropped")
	}
	return code
}

func (h host) Resume() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.spoken.held = false
	h.wakeLocked()
}

// hasLettersLocked reports whether the writer can take a letter.
func (s *Session) hasLettersLocked() bool {
	return s.spoken != nil && len(s.spoken.letters) > 0 && !s.spoken.held
}

// takeLettersLocked encodes the first letters into a chunk. It returns nil if answers must be
// written first.
func (s *Session) takeLettersLocked() (c *chunk, notes []note) {
	if len(s.ctl.chunks) > 1 || !s.hasLettersLocked() {
		return nil, nil
	}
	p := s.spoken
	count, size := 1, p.letters[0].size
	for ; count < len(p.letters) && size+p.letters[count].size <= largeChunk; count++ {
		size += p.letters[count].size
	}
	if size > largeChunk { // one letter, with a tail if it is large enough
		size -= len(p.letters[0].Tail())
	}
	c = s.chunkAfterAnswersLocked(size)
	taken := 0
	for ; taken < count; taken++ {
		if taken > 0 && (c.tail != nil || len(c.buf) > 2*largeChunk) { // edits have made letters longer
			break
		}
		l := &p.letters[taken]
		code := s.encodeLetter(c, l)
		if p.held = code == wire.Overloaded; p.held {
			break
		}
		s.dlv.cost -= l.size + itemCost
		if code != wire.None {
			notes = s.dropLetterLocked(l, code, notes)
		}
	}
	clear(p.letters[:taken])
	if p.letters = p.letters[taken:]; len(p.letters) == 0 {
		p.letters = nil // an idle session keeps no array
	}
	s.dlv.cost += c.cost()
	return c, notes
}

// chunkAfterAnswersLocked returns a chunk with room for size bytes. It begins with the answers that
// wait, because a letter may rely on one of them being written before it.
func (s *Session) chunkAfterAnswersLocked(size int) *chunk {
	c := spare.Get().(*chunk)
	answers := s.ctl.take()
	if answers == nil {
		c.loan = wire.GetBuffer(size)
		c.buf = c.loan.B[:0]
		return c
	}
	c.loan = wire.GetBuffer(len(answers.buf) + size)
	c.buf = append(c.loan.B[:0], answers.buf...)
	c.items, c.answers = append(c.items, answers.items...), len(answers.items)
	s.ctl.cost -= answers.cost()
	s.crowdedLocked()
	answers.release()
	return c
}

// encodeLetter appends l to c, or returns why not.
func (s *Session) encodeLetter(c *chunk, l *letter) wire.Code {
	if l.expires != 0 && l.expires <= s.g.now() {
		return wire.Timeout
	}
	buf, code := l.Append(c.buf)
	if code == wire.None {
		c.buf, c.tail = buf, l.Tail()
		c.add(item{end: len(buf), p: l.p, trace: l.trace})
	}
	return code
}

// dropLetterLocked reports a letter that is never written.
func (s *Session) dropLetterLocked(l *letter, code wire.Code, notes []note) []note {
	switch code {
	case wire.TooLarge:
		s.g.st.drop(DropTooLarge, 1)
		notes = append(notes, s.noteOversized(l))
	case wire.NotOwner:
		s.g.st.drop(DropClosed, 1)
	default:
		s.g.st.drop(DropExpired, 1)
	}
	if l.p != nil {
		return s.resolveLocked(l.p, code, notes)
	}
	if l.trace != nil {
		step := *l.trace
		step.Event, step.Code = trace.Dropped, code
		s.g.cfg.Trace.Add(step)
	}
	return notes
}

// oversized reports a letter that is too large for its client. As a receipt it runs when no lock is held.
type oversized struct {
	s      *Session
	target string
}

func (s *Session) noteOversized(l *letter) note {
	o := &oversized{s: s}
	if addressed, ok := l.Letter.(front.Addressed); ok {
		o.target = addressed.Target()
	}
	return note{waiter{to: o}, wire.TooLarge, s.client}
}

func (o *oversized) Receipt(_ wire.ClientID, _ uint64, code wire.Code) {
	why := &wire.Error{Code: code, Text: "the message is larger than the client accepts"}
	o.s.g.refusals.Report(refusal.Of(o.s, refusal.Delivery, o.target, why))
}

// dropLettersLocked reports all letters of a session that ends.
func (s *Session) dropLettersLocked(notes []note) []note {
	if s.spoken == nil {
		return notes
	}
	for i := range s.spoken.letters {
		l := &s.spoken.letters[i]
		notes = s.dropLetterLocked(l, wire.NotOwner, notes)
		s.spoken.unwritten = append(s.spoken.unwritten, l.Letter)
	}
	s.spoken.letters = nil
	return notes
}
