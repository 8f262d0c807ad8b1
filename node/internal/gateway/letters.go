package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/telemetry/refusal"
	"imroute/node/internal/telemetry/trace"
	"imroute/node/internal/transport"
)

// The messages of a session with a front.Protocol wait as letters. They count towards the same
// queue as encoded frames, and the writer turns them into a chunk after it has checked the lease.

// letter is a queued front.Letter.
type letter struct {
	transport.Letter
	size    int
	p       *awaited      // nil: nobody waits for the outcome
	expires time.Duration // on the clock of Gateway.now; 0: never
	trace   *trace.Step   // nil: the message is not traced
}

func (p *spoken) deliver(m *wire.Forward, to ownership.Receipt, cork *ownership.Cork) wire.Code {
	s := p.s
	if m.Epoch != 0 && m.Epoch != s.Epoch() {
		return wire.NotOwner
	}
	parcel, code := p.Accept(m)
	if code != wire.None {
		if s.CloseCode() != wire.None {
			return wire.NotOwner
		}
		return code
	}
	o := offer{from: m.From, payload: len(m.Payload), trace: queuedStep(m), ack: m.Ack, waiter: waiter{to, m.Ref}}
	if m.Kind == wire.ToClient {
		o.id, o.expires = wire.MessageID{Instance: m.Instance, Counter: m.Counter}, s.expiryOf(m)
	}
	return p.post(parcel, &o, cork)
}

// queue refuses, because such frames answer a sync or a fetch, which the client cannot send.
func (*spoken) queue(*wire.Frame) wire.Code { return wire.BadRequest }

func (p *spoken) queueCorked(f *wire.Shared, cork *ownership.Cork) wire.Code {
	return p.deliverCast(&ownership.Cast{Frame: f}, cork)
}

func (p *spoken) queueStored(c *ownership.Cast, cork *ownership.Cork) wire.Code {
	return p.deliverCast(c, cork)
}

func (p *spoken) deliverCast(c *ownership.Cast, cork *ownership.Cork) wire.Code {
	s := p.s
	parcel, code := p.AcceptShared(c.Frame)
	if code != wire.None {
		return code
	}
	f := c.Frame.Frame()
	o := offer{ack: c.Ack, waiter: waiter{c.Receipt, c.Ref}}
	s.describe(&o, f)
	s.traceHop(o.trace, f, c)
	if c.Ack != wire.AckNone { // only a sender that waits repeats its message, or gives it up
		o.id, o.expires = wire.MessageID{Instance: f.Instance, Counter: f.ID}, s.expiryOfCast(c)
	}
	return p.post(parcel, &o, cork)
}

func (h host) Post(p transport.Parcel, from string) wire.Code {
	return h.spoken.post(p, &offer{from: from, payload: p.Size}, nil)
}

// post queues a parcel, with the codes and receipts of Deliver.
func (p *spoken) post(parcel transport.Parcel, o *offer, cork *ownership.Cork) wire.Code {
	s := p.s
	o.size, o.room, o.confirm = parcel.Size, parcel.Room, parcel.Confirm
	if o.id.Instance != 0 {
		o.repeats = inOrder
	}
	s.mu.Lock()
	code, admitted := s.admitLocked(o)
	if admitted {
		it := s.acceptLocked(o)
		p.letters = append(p.letters, letter{parcel.Letter, o.size, it.p, it.expires, it.trace})
		s.dlv.cost += o.size + itemCost
		s.wakeOrHoldLocked(cork)
	}
	s.mu.Unlock()
	tell(o.notes)
	if code == wire.Overloaded && parcel.Room == transport.Ample && o.ack == wire.AckNone {
		s.Close(wire.SlowReader, "too many messages wait for this client, and none of them may be dropped")
	}
	return code
}

func (h host) Resume() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.spoken.held = false
	h.spoken.wakeLocked()
}

func (p *spoken) hasMessagesLocked() bool { return len(p.letters) > 0 && !p.held }
func (p *spoken) nextExpiresLocked() bool { return p.hasMessagesLocked() && p.letters[0].expires != 0 }

// burstRoomLocked gives nothing to letters that wait for a window that the client or the operator has set, because
// no buffer would help them.
func (p *spoken) burstRoomLocked() int {
	if windowed, ok := p.Protocol.(transport.Windowed); ok && p.held && windowed.FixedWindow() {
		return 0
	}
	return p.socket.burstRoomLocked()
}

// takeLocked encodes the first letters into a chunk. It returns nil if answers must be
// written first.
func (p *spoken) takeLocked() (c *chunk, notes []note) {
	s := p.s
	if len(s.ctl.chunks) > 1 || !p.hasMessagesLocked() {
		return nil, nil
	}
	count, size := 1, p.letters[0].size
	for ; count < len(p.letters) && size+p.letters[count].size <= largeChunk; count++ {
		size += p.letters[count].size
	}
	if size > largeChunk { // one letter, with a tail if it is large enough
		size -= len(p.letters[0].Tail())
	}
	c = p.chunkAfterAnswersLocked(size)
	taken := 0
	for ; taken < count; taken++ {
		if taken > 0 && (c.tail != nil || len(c.buf) > 2*largeChunk) { // edits have made letters longer
			break
		}
		l := &p.letters[taken]
		code := p.encodeLetter(c, l)
		if p.held = code == wire.Overloaded; p.held {
			break
		}
		s.dlv.cost -= l.size + itemCost
		if code != wire.None {
			notes = p.dropLetterLocked(l, code, notes)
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
func (p *spoken) chunkAfterAnswersLocked(size int) *chunk {
	s := p.s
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
func (p *spoken) encodeLetter(c *chunk, l *letter) wire.Code {
	if l.expires != 0 && l.expires <= p.s.g.now() {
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
func (p *spoken) dropLetterLocked(l *letter, code wire.Code, notes []note) []note {
	s := p.s
	switch code {
	case wire.TooLarge:
		s.g.st.drop(DropTooLarge, 1)
		notes = append(notes, p.noteOversized(l))
	case wire.NotOwner:
		s.g.st.drop(DropClosed, 1)
	case wire.Forbidden: // nothing that the client should have had
	default:
		s.g.st.drop(DropExpired, 1)
	}
	if l.p != nil {
		return s.resolveLocked(l.p, code, notes)
	}
	if l.trace != nil {
		step := *l.trace
		step.Event, step.Code = admin.TraceDropped, code
		s.g.cfg.Trace.Add(step)
	}
	return notes
}

// oversized reports a letter that is too large for its client. As a receipt it runs when no lock is held.
type oversized struct {
	s      *Session
	target string
}

func (p *spoken) noteOversized(l *letter) note {
	s := p.s
	o := &oversized{s: s}
	if addressed, ok := l.Letter.(transport.Addressed); ok {
		o.target = addressed.Target()
	}
	return note{waiter{to: o}, wire.TooLarge, s.client}
}

func (o *oversized) Receipt(_ wire.ClientID, _ uint64, code wire.Code) {
	why := &wire.Error{Code: code, Text: "the message is larger than the client accepts"}
	o.s.g.refusals.Report(refusal.Of(o.s, refusal.Delivery, o.target, why))
}

func (p *spoken) dropLocked(notes []note) []note {
	for i := range p.letters {
		l := &p.letters[i]
		notes = p.dropLetterLocked(l, wire.NotOwner, notes)
		p.unwritten = append(p.unwritten, l.Letter)
	}
	p.letters = nil
	return notes
}

// messageIDs has only the messages that somebody waits for, because packets have no ids.
func (*spoken) messageIDs(c *chunk) (ids []wire.MessageID) {
	for _, it := range c.items {
		if it.p != nil {
			ids = append(ids, it.p.id)
		}
	}
	return ids
}

func (p *spoken) withdrawLocked(gone *purge.Set) []note {
	for _, l := range p.letters {
		gone.WithdrawFrom(l.Letter)
	}
	return nil
}
