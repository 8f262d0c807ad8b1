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

// The messages of a session with a transport.Protocol wait as outbound messages. They count towards the same
// queue as encoded frames, and the writer turns them into a chunk after it has checked the lease.

// outbound message is a queued transport.Outbound.
type outbound struct {
	transport.Outbound
	size    int
	p       *awaited      // nil: nobody waits for the outcome
	expires time.Duration // on the clock of Gateway.now; 0: never
	trace   *trace.Step   // nil: the message is not traced
}

func (p *packetConn) deliver(m *wire.Forward, to ownership.Receipt, cork *ownership.Cork) (wire.Code, string) {
	s := p.s
	if m.Epoch != 0 && m.Epoch != s.Epoch() {
		return wire.NotOwner, ""
	}
	if s.refusesUninvited(m) {
		return wire.Forbidden, ""
	}
	parcel, code := p.Accept(m)
	if code != wire.None {
		if s.CloseCode() != wire.None {
			return wire.NotOwner, ""
		}
		return code, ""
	}
	o := offer{from: m.From, payload: len(m.Payload), trace: queuedStep(m), ack: m.Ack, waiter: waiter{to, m.Ref}}
	if m.Kind == wire.ToClient {
		o.id, o.expires = wire.MessageID{Instance: m.Instance, Counter: m.Counter}, s.expiryOf(m)
	}
	return p.post(parcel, &o, cork), ""
}

// queue refuses, because such frames answer a sync or a fetch, which the client cannot send.
func (*packetConn) queue(*wire.Frame) wire.Code { return wire.BadRequest }

func (p *packetConn) queueCorked(f *wire.Shared, cork *ownership.Cork) wire.Code {
	return p.deliverMulticast(&ownership.Multicast{Frame: f}, cork)
}

func (p *packetConn) queueStored(c *ownership.Multicast, cork *ownership.Cork) wire.Code {
	return p.deliverMulticast(c, cork)
}

func (p *packetConn) deliverMulticast(c *ownership.Multicast, cork *ownership.Cork) wire.Code {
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
		o.id, o.expires = wire.MessageID{Instance: f.Instance, Counter: f.ID}, s.expiryOfMulticast(c)
	}
	return p.post(parcel, &o, cork)
}

func (h host) Post(p transport.Parcel, from string) wire.Code {
	return h.packetConn.post(p, &offer{from: from, payload: p.Size}, nil)
}

// post queues a parcel, with the codes and receipts of Deliver.
func (p *packetConn) post(parcel transport.Parcel, o *offer, cork *ownership.Cork) wire.Code {
	s := p.s
	o.size, o.room, o.confirm = parcel.Size, parcel.Room, parcel.Confirm
	if o.id.Instance != 0 {
		o.repeats = inOrder
	}
	s.mu.Lock()
	code, admitted := s.admitLocked(o)
	if admitted {
		it := s.acceptLocked(o)
		p.outbounds = append(p.outbounds, outbound{parcel.Outbound, o.size, it.p, it.expires, it.trace})
		s.writer.dlv.cost += o.size + itemCost
		s.writer.wakeOrHoldLocked(cork)
	}
	s.mu.Unlock()
	sendReceipts(o.dueReceipts)
	if code == wire.Overloaded && parcel.Room == transport.Ample && o.ack == wire.AckNone {
		s.Close(wire.SlowReader, "too many messages wait for this client, and none of them may be dropped")
	}
	return code
}

func (h host) Resume() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.packetConn.held = false
	h.packetConn.wakeLocked()
}

func (p *packetConn) hasMessagesLocked() bool { return len(p.outbounds) > 0 && !p.held }
func (p *packetConn) nextExpiresLocked() bool {
	return p.hasMessagesLocked() && p.outbounds[0].expires != 0
}

// burstRoomLocked gives nothing to outbound messages that wait for a window that the client or the operator has set, because
// no buffer would help them.
func (p *packetConn) burstRoomLocked() int {
	if windowed, ok := p.Protocol.(transport.Windowed); ok && p.held && windowed.FixedWindow() {
		return 0
	}
	return p.socket.burstRoomLocked()
}

// takeLocked encodes the first outbound messages into a chunk. It returns nil if answers must be
// written first.
func (p *packetConn) takeLocked() (c *chunk, due []receipt) {
	s := p.s
	if len(s.writer.ctl.chunks) > 1 || !p.hasMessagesLocked() {
		return nil, nil
	}
	count, size := 1, p.outbounds[0].size
	for ; count < len(p.outbounds) && size+p.outbounds[count].size <= largeChunk; count++ {
		size += p.outbounds[count].size
	}
	if size > largeChunk { // one outbound message, with a tail if it is large enough
		size -= len(p.outbounds[0].Tail())
	}
	c = p.chunkAfterAnswersLocked(size)
	taken := 0
	for ; taken < count; taken++ {
		if taken > 0 && (c.tail != nil || len(c.buf) > 2*largeChunk) { // edits have made outbound messages longer
			break
		}
		l := &p.outbounds[taken]
		code := p.encodeOutbound(c, l)
		if p.held = code == wire.Overloaded; p.held {
			break
		}
		s.writer.dlv.cost -= l.size + itemCost
		if code != wire.None {
			due = p.dropOutboundLocked(l, code, due)
		}
	}
	clear(p.outbounds[:taken])
	if p.outbounds = p.outbounds[taken:]; len(p.outbounds) == 0 {
		p.outbounds = nil // an idle session keeps no array
	}
	s.writer.dlv.cost += c.cost()
	return c, due
}

// chunkAfterAnswersLocked returns a chunk with room for size bytes. It begins with the answers that
// wait, because an outbound message may rely on one of them being written before it.
func (p *packetConn) chunkAfterAnswersLocked(size int) *chunk {
	s := p.s
	c := spare.Get().(*chunk)
	answers := s.writer.ctl.take()
	if answers == nil {
		c.loan = wire.GetBuffer(size)
		c.buf = c.loan.B[:0]
		return c
	}
	c.loan = wire.GetBuffer(len(answers.buf) + size)
	c.buf = append(c.loan.B[:0], answers.buf...)
	c.items, c.answers = append(c.items, answers.items...), len(answers.items)
	s.writer.ctl.cost -= answers.cost()
	s.writer.crowdedLocked()
	answers.release()
	return c
}

// encodeOutbound appends l to c, or returns why not.
func (p *packetConn) encodeOutbound(c *chunk, l *outbound) wire.Code {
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

// dropOutboundLocked reports an outbound message that is never written.
func (p *packetConn) dropOutboundLocked(l *outbound, code wire.Code, due []receipt) []receipt {
	s := p.s
	switch code {
	case wire.TooLarge:
		s.g.st.drop(DropTooLarge, 1)
		due = append(due, p.noteOversized(l))
	case wire.NotOwner:
		s.g.st.drop(DropClosed, 1)
	case wire.Forbidden: // nothing that the client should have had
	default:
		s.g.st.drop(DropExpired, 1)
	}
	if l.p != nil {
		return s.outcomes.resolveLocked(l.p, code, due)
	}
	if l.trace != nil {
		step := *l.trace
		step.Event, step.Code = admin.TraceDropped, code
		s.g.cfg.Trace.Add(step)
	}
	return due
}

// oversized reports an outbound message that is too large for its client. As a receipt it runs when no lock is held.
type oversized struct {
	s      *Session
	target string
}

func (p *packetConn) noteOversized(l *outbound) receipt {
	s := p.s
	o := &oversized{s: s}
	if addressed, ok := l.Outbound.(transport.Addressed); ok {
		o.target = addressed.Target()
	}
	return receipt{waiter{to: o}, wire.TooLarge, s.client}
}

func (o *oversized) Receipt(_ wire.ClientID, _ uint64, code wire.Code) {
	why := &wire.Error{Code: code, Text: "the message is larger than the client accepts"}
	o.s.g.refusals.Report(refusal.Of(o.s, refusal.Delivery, o.target, why))
}

func (p *packetConn) dropLocked(due []receipt) []receipt {
	for i := range p.outbounds {
		l := &p.outbounds[i]
		due = p.dropOutboundLocked(l, wire.NotOwner, due)
		p.unwritten = append(p.unwritten, l.Outbound)
	}
	p.outbounds = nil
	return due
}

// messageIDs has only the messages that somebody waits for, because packets have no ids.
func (*packetConn) messageIDs(c *chunk) (ids []wire.MessageID) {
	for _, it := range c.items {
		if it.p != nil {
			ids = append(ids, it.p.id)
		}
	}
	return ids
}

func (p *packetConn) withdrawLocked(gone *purge.Set) []receipt {
	for _, l := range p.outbounds {
		gone.WithdrawFrom(l.Outbound)
	}
	return nil
}
