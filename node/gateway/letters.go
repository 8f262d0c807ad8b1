package gateway

import (
	"time"

	"imroute/mesh/wire"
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

// ampleTimes queueMost is the room of front.Ample.
const ampleTimes = 8

// envelope is what the session knows about the message in a parcel.
type envelope struct {
	id      wire.MessageID // zero: the message is never repeated
	from    string
	size    int // of the payload
	ack     wire.AckMode
	waiter  waiter
	expires time.Duration
	trace   *trace.Step
}

// deliverLetter is Deliver for a session with a protocol.
func (s *Session) deliverLetter(m *wire.Forward, to own.Receipt, expires time.Duration) wire.Code {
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
	e := envelope{from: m.From, size: len(m.Payload), ack: m.Ack, waiter: waiter{to, m.Ref}}
	if m.Kind == wire.ToClient {
		e.id, e.expires = wire.MessageID{Instance: m.Instance, Counter: m.Counter}, expires
	}
	if m.Traced {
		step := trace.Of(trace.Queued, m)
		e.trace = &step
	}
	return s.post(parcel, &e)
}

// castLetter is DeliverCast and QueueShared for a session with a protocol.
func (s *Session) castLetter(c *own.Cast) wire.Code {
	parcel, code := s.spoken.AcceptShared(c.Frame)
	if code != wire.None {
		return code
	}
	f := c.Frame.Frame()
	e := envelope{from: f.From, size: len(f.Payload), ack: c.Ack, waiter: waiter{c.Receipt, c.Ref}, trace: s.stepOf(f)}
	if c.Ack != wire.AckNone { // only a sender that waits repeats its message, or gives it up
		e.id = wire.MessageID{Instance: f.Instance, Counter: f.ID}
		if !c.Deadline.IsZero() {
			e.expires = c.Deadline.Sub(s.g.start)
		}
	}
	return s.post(parcel, &e)
}

func (h host) Post(p front.Parcel, from string) wire.Code {
	return h.post(p, &envelope{from: from, size: p.Size})
}

// post queues a parcel, with the codes and receipts of Deliver.
func (s *Session) post(parcel front.Parcel, e *envelope) wire.Code {
	s.mu.Lock()
	code, notes := s.postLocked(parcel, e)
	s.mu.Unlock()
	tell(notes)
	if code == wire.Overloaded && parcel.Room == front.Ample && e.ack == wire.AckNone {
		s.Close(wire.SlowReader, "too many messages wait for this client, and none of them may be dropped")
	}
	return code
}

func (s *Session) postLocked(parcel front.Parcel, e *envelope) (wire.Code, []note) {
	if s.closing || s.epoch == 0 {
		s.g.st.drop(DropClosed, 1)
		return wire.NotOwner, nil
	}
	var from *peer
	if e.id.Instance != 0 {
		state, known, first := s.dedupe.look(e.id.Instance, e.id.Counter)
		if state != fresh {
			return s.notFreshLocked(state, first, e.ack, e.waiter), nil
		}
		from = known
	}
	if !s.parcelFitsLocked(parcel) {
		s.refused = parcel.Size
		if parcel.Room != front.Spare {
			s.g.st.drop(DropQueueFull, 1)
		}
		return wire.Overloaded, nil
	}
	l := letter{Letter: parcel.Letter, size: parcel.Size, expires: e.expires, trace: e.trace}
	var notes []note
	switch {
	case e.ack == wire.AckNone:
	case parcel.Confirm == front.WhenQueued:
		notes = []note{{e.waiter, wire.Delivered, s.client}}
	case parcel.Confirm == front.WhenAcked:
		l.p = s.awaitLocked(e.id, wire.AckClient, e.waiter, e.expires)
	default:
		l.p = s.awaitLocked(e.id, wire.AckOwner, e.waiter, e.expires)
	}
	if e.id.Instance != 0 {
		s.dedupe.took(from, e.id.Instance, e.id.Counter, l.p)
	}
	if l.trace != nil {
		l.trace.Client, l.trace.Epoch = s.client.ID, s.epoch
		s.g.cfg.Trace.Add(*l.trace)
		if l.p != nil {
			l.p.trace = l.trace
		}
	}
	s.latest.add(e.from, e.size, s.g.coarseNow())
	s.spoken.letters = append(s.spoken.letters, l)
	s.dlv.cost += l.size + itemCost
	s.wakeLocked()
	return wire.None, notes
}

func (s *Session) parcelFitsLocked(parcel front.Parcel) bool {
	cfg := &s.g.cfg
	switch parcel.Room {
	case front.Spare:
		return s.dlv.cost == 0 || s.dlv.cost+parcel.Size+itemCost <= cfg.queueBytes
	case front.Ample:
		return s.fitsWithinLocked(parcel.Size, ampleTimes*cfg.queueMost)
	case front.Wide:
		return s.fitsWithinLocked(parcel.Size, ampleTimes*cfg.queueMost/2)
	}
	return s.fitsLocked(parcel.Size)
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
	c = s.chunkAfterAnswersLocked(size)
	taken := 0
	for ; taken < count; taken++ {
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
		c.buf = buf
		c.add(item{end: len(buf), p: l.p, trace: l.trace})
	}
	return code
}

// dropLetterLocked reports a letter that is never written.
func (s *Session) dropLetterLocked(l *letter, code wire.Code, notes []note) []note {
	switch code {
	case wire.TooLarge:
		s.g.st.drop(DropTooLarge, 1)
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
