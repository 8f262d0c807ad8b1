package gateway

import (
	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// outcomes has the accepted messages whose outcome depends on a frame of the client: an acknowledgement, or a receipt.
// Session.mu guards it.
//
// Invariant: each of them gets exactly one outcome, and before the fence. Whatever decides it, such as that frame, the
// sender's time-out or the end of the session, goes through Session.resolveLocked, where only the first call counts. The
// client can decide only messages that the writer has taken, because it cannot have the others.
type outcomes struct {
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
	return o.unconfirmed.first != nil
}

// areTooMany reports whether too many messages like this one wait for the client's ack or receipt.
func (o *outcomes) areTooMany(like *offer) bool {
	if like.confirm == transport.WhenRead {
		return o.unconfirmed.count >= maxUnconfirmed
	}
	return like.ack == wire.AckClient && like.mostUnacked > 0 && len(o.unacked) >= like.mostUnacked
}
