package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport/handover"
)

// This file is the last step of a message before the recipient's socket. The router has found the recipient's session
// on this node, and Session.Deliver either queues the message or refuses it. The steps in writer.go then write it.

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
//	Forbidden   the message is uninvited, and the client is a private id or would not see its sender
//	Refused     the client would ignore the message's key, has no handler for messages, or has refused this one before
//	Gone        the message is only for devices
//	TooLarge    the payload is over the limit
//	BadRequest  the sender, instance or counter is missing
//	OutOfOrder  a later message of that sender was accepted before; not for requests to a service
//
// Only Refused has a text, which says which of these applies.
//
// For a message id that was accepted before, Deliver returns the result of the first one, Delivered
// included, or Unknown if that is forgotten. A repeat without ack is accepted and dropped.
//
// With a cork, a writer that would have to start waits for cork.Release.
func (s *Session) Deliver(m *wire.Forward, to ownership.Receipt, cork *ownership.Cork) (_ wire.Code, text string) {
	if len(m.Payload) > s.g.cfg.MaxPayload {
		s.g.st.drop(DropTooLarge, 1)
		return wire.TooLarge, ""
	}
	if m.IsCancellation() && s.slot() == nil { // only holders act on it, and MQTT would take it for a message
		return wire.Delivered, ""
	}
	if m.RequestKey() != 0 && s.move.terms != programHandover {
		return wire.Refused, handover.TextNoKeys
	}
	if mqttmsg.IsForDevices(m.Props) && !s.IsDevice() {
		return wire.Gone, ""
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
