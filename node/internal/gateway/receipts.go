package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// A write proves only that the kernel has a message. So a client with receipts confirms each message to itself or to its
// services that has AckOwner, as soon as it has read the frame, and Delivered waits for that. The application has no
// part in it, so two handlers can wait for each other's results.
//
// Invariant: outcomes.unconfirmed has these messages in the order of their bytes on the connection. A client reads them
// in that order, so a receipt for one message confirms all before it.

// maxUnconfirmed bounds the written messages of a session that wait for a receipt.
const maxUnconfirmed = 1 << 16

// unconfirmed is a list of messages that the writer has taken. Guarded by Session.mu.
type unconfirmed struct {
	first, last *awaited
	count       int32
}

func (u *unconfirmed) push(p *awaited) {
	if u.last == nil {
		u.first = p
	} else {
		u.last.next = p
	}
	u.last = p
	u.count++
}

func (u *unconfirmed) pop() *awaited {
	p := u.first
	if u.first, p.next = p.next, nil; u.first == nil {
		u.last = nil
	}
	u.count--
	return p
}

// popResolved removes the oldest messages as far as they have a result, so that nobody waits for their receipts.
func (u *unconfirmed) popResolved() {
	for u.first != nil && u.first.done {
		u.pop()
	}
}

// find returns the message with this id or nil, and how many messages its receipt confirms.
func (u *unconfirmed) find(id wire.MessageID) (_ *awaited, covered int) {
	for p := u.first; p != nil; p = p.next {
		if covered++; p.id == id {
			return p, covered
		}
	}
	return nil, 0
}

// acceptReceipts takes the offer of a login. The program around this node needs none, because no network lies in between.
func (o *outcomes) acceptReceipts(login *wire.Frame) {
	owner, isProgram := o.s.Program()
	o.receipts = login.Receipts != 0 && (!isProgram || owner != nil)
}

// confirmOfDirect says when the client has a message that is for this session alone.
func (o *outcomes) confirmOfDirect(m *wire.Forward) transport.Confirm {
	if o.receipts && m.Ack == wire.AckOwner && (m.Kind == wire.ToClient || m.Kind == wire.ToService) {
		return transport.WhenRead
	}
	return confirmOf(m.Ack)
}

// confirmLocked gives a result to the messages that a receipt covers. With a journal, it also returns their ids.
func (o *outcomes) confirmLocked(id wire.MessageID, code wire.Code, due []receipt) (_ []receipt, ids []wire.MessageID) {
	_, covered := o.unconfirmed.find(id)
	for range covered {
		p := o.unconfirmed.pop()
		if o.s.g.cfg.Journal != nil && !p.done {
			ids = append(ids, p.id)
		}
		due = o.resolveLocked(p, code, due)
	}
	o.unconfirmed.popResolved()
	return due, ids
}

// expireUnconfirmedLocked gives up on the oldest messages, as far as their senders no longer wait.
func (o *outcomes) expireUnconfirmedLocked(now time.Duration, due []receipt) []receipt {
	for p := o.unconfirmed.first; p != nil && (p.done || p.expires != 0 && p.expires <= now); p = o.unconfirmed.first {
		due = o.resolveLocked(o.unconfirmed.pop(), wire.Timeout, due)
	}
	return due
}

// abandonUnconfirmedLocked reports the messages whose receipt can no longer come. If the same instance of the client has
// logged in again, it drops repeats, so the sender's node may send it such a message once more. A request to a service
// could reach another instance that way.
func (o *outcomes) abandonUnconfirmedLocked(due []receipt) []receipt {
	for o.unconfirmed.first != nil {
		p, code := o.unconfirmed.pop(), wire.Unknown
		if o.s.code == wire.Superseded && !p.toService {
			code = wire.Superseded
		}
		due = o.resolveLocked(p, code, due)
	}
	return due
}
