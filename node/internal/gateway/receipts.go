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
func (s *Session) acceptReceipts(login *wire.Frame) {
	owner, isProgram := s.Program()
	s.receipts = login.Receipts != 0 && (!isProgram || owner != nil)
}

// confirmOfDirect says when the client has a message that is for this session alone.
func (s *Session) confirmOfDirect(m *wire.Forward) transport.Confirm {
	if s.receipts && m.Ack == wire.AckOwner && (m.Kind == wire.ToClient || m.Kind == wire.ToService) {
		return transport.WhenRead
	}
	return confirmOf(m.Ack)
}

// confirmLocked gives a result to the messages that a receipt covers. With a journal, it also returns their ids.
func (s *Session) confirmLocked(id wire.MessageID, code wire.Code, due []receipt) (_ []receipt, ids []wire.MessageID) {
	_, covered := s.outcomes.unconfirmed.find(id)
	for range covered {
		p := s.outcomes.unconfirmed.pop()
		if s.g.cfg.Journal != nil && !p.done {
			ids = append(ids, p.id)
		}
		due = s.resolveLocked(p, code, due)
	}
	s.outcomes.unconfirmed.popResolved()
	return due, ids
}

// expireUnconfirmedLocked gives up on the oldest messages, as far as their senders no longer wait.
func (s *Session) expireUnconfirmedLocked(now time.Duration, due []receipt) []receipt {
	for p := s.outcomes.unconfirmed.first; p != nil && (p.done || p.expires != 0 && p.expires <= now); p = s.outcomes.unconfirmed.first {
		due = s.resolveLocked(s.outcomes.unconfirmed.pop(), wire.Timeout, due)
	}
	return due
}

// abandonUnconfirmedLocked reports the messages whose receipt can no longer come. If the same instance of the client has
// logged in again, it drops repeats, so the sender's node may send it such a message once more. A request to a service
// could reach another instance that way.
func (s *Session) abandonUnconfirmedLocked(due []receipt) []receipt {
	for s.outcomes.unconfirmed.first != nil {
		p, code := s.outcomes.unconfirmed.pop(), wire.Unknown
		if s.code == wire.Superseded && !p.toService {
			code = wire.Superseded
		}
		due = s.resolveLocked(p, code, due)
	}
	return due
}
