package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport"
)

// outcomes has the accepted messages whose outcome depends on a frame of the client: an acknowledgement, or a receipt.
// Session.mu guards it.
//
// Invariant: each of them gets exactly one outcome, and before the fence. Whatever decides it, such as that frame, the
// sender's time-out or the end of the session, goes through resolveLocked, where only the first call counts. The
// client can decide only messages that the writer has taken, because it cannot have the others.
type outcomes struct {
	s        *Session
	receipts bool // the client sends them, as receipts.go explains; fixed before Backend.Login

	unacked     map[wire.MessageID]*awaited // with ack client, from their acceptance on
	unconfirmed unconfirmed                 // those that wait for a receipt, from their write on
}

// await notes that the sender of an accepted message waits for its outcome.
func (o *outcomes) await(m *offer) *awaited {
	p := &awaited{id: m.id, first: m.waiter, expires: m.expires, confirm: m.confirm, toService: m.repeats == anyOrder, trace: m.trace}
	if p.confirm == transport.WhenAcked {
		if o.unacked == nil {
			o.unacked = make(map[wire.MessageID]*awaited)
		}
		o.unacked[p.id] = p
	}
	return p
}

// taken follows when the writer has taken a message, so that its bytes may leave.
func (o *outcomes) taken(p *awaited) {
	p.taken = true
	if p.confirm == transport.WhenRead {
		o.unconfirmed.push(p)
	}
}

// resolve reports whether this is the first outcome of a message.
func (o *outcomes) resolve(p *awaited) (first bool) {
	if p.done {
		return false
	}
	p.done = true
	if p.confirm == transport.WhenAcked {
		delete(o.unacked, p.id)
	}
	return true
}

// expectsAck reports whether the client may have a message that it has yet to acknowledge.
func (o *outcomes) expectsAck() bool {
	for _, p := range o.unacked {
		if p.taken {
			return true
		}
	}
	return o.expectsReceipt()
}

func (o *outcomes) expectsReceipt() bool { return o.unconfirmed.first != nil }

// areTooMany reports whether too many messages like this one wait for the client's ack or receipt.
func (o *outcomes) areTooMany(like *offer) bool {
	if like.confirm == transport.WhenRead {
		return o.unconfirmed.count >= maxUnconfirmed
	}
	return like.ack == wire.AckClient && like.mostUnacked > 0 && len(o.unacked) >= like.mostUnacked
}

// Awaits reports whether the outcome of a message that this session accepted is still open. It
// costs a lock and a look-up.
func (o *outcomes) Awaits(id wire.MessageID) bool {
	o.s.mu.Lock()
	defer o.s.mu.Unlock()
	if o.unacked[id] != nil {
		return true
	}
	if from := o.s.dedupe.sender(id.Instance); from != nil {
		if i, ok := from.find(id.Counter); ok {
			return from.seen[i].p != nil
		}
	}
	return false
}

// onAck handles the client's acknowledgement of a message, or its receipt.
func (o *outcomes) onAck(id wire.MessageID) {
	s := o.s
	code := wire.Unknown
	checked := s.g.cfg.Journal.Now()
	if s.g.cfg.Backend.LeaseLeft() > 0 {
		code = wire.Delivered
	}
	var some [4]receipt // on the stack, for the usual few
	due := some[:0]
	var confirmed []wire.MessageID // for the journal
	s.mu.Lock()
	if p := o.unacked[id]; p == nil {
		due, confirmed = o.confirmLocked(id, code, due)
	} else if p.taken { // the client cannot have what was not written
		due = o.resolveLocked(p, code, due)
		if s.g.cfg.Journal != nil {
			confirmed = []wire.MessageID{id}
		}
	}
	end, last := s.deferredEnd, s.deferredEnd != nil && !o.expectsAck()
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
func (o *outcomes) resolveLocked(p *awaited, code wire.Code, due []receipt) []receipt {
	if !o.resolve(p) {
		return due
	}
	o.traceEnd(p, code)
	o.s.dedupe.resolved(p, code)
	if p.listed {
		code = ownership.CountedElsewhere
	}
	due = append(due, receipt{p.first, code, o.s.client})
	for _, w := range p.more {
		due = append(due, receipt{w, code, o.s.client})
	}
	p.more = nil
	return due
}

// expireUnackedLocked gives up on written messages whose sender no longer waits for the
// acknowledgement or the receipt.
func (o *outcomes) expireUnackedLocked(now time.Duration, due []receipt) []receipt {
	for _, p := range o.unacked {
		if p.taken && p.expires != 0 && p.expires <= now {
			due = o.resolveLocked(p, wire.Timeout, due)
		}
	}
	return o.expireUnconfirmedLocked(now, due)
}

// sendReceiptsLater is sendReceipts for a caller that cannot release the session's lock.
func (o *outcomes) sendReceiptsLater(due []receipt) {
	if len(due) > 0 {
		o.s.g.cfg.clock.AfterFunc(0, func() { sendReceipts(due) })
	}
}

// abandonLocked gives every written message that is still open its outcome, at the session's end.
func (o *outcomes) abandonLocked(due []receipt) []receipt {
	for _, p := range o.unacked {
		code := wire.Unknown
		if p.returned {
			code = wire.NotOwner
		} else if o.s.move.relocated != nil && !p.toService { // the handler still has it, and acknowledges the repeat
			code = wire.Superseded
		}
		due = o.resolveLocked(p, code, due)
	}
	o.unacked = nil
	return o.abandonUnconfirmedLocked(due)
}
