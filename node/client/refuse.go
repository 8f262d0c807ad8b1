package client

import (
	"errors"
	"sync/atomic"

	"imroute/node/internal/transport/handover"
)

var errRefused = errors.New("the handler refused the message")

// Refuse reports that the application could not handle the message, for example because a write to its device
// has failed. A sender with wire.AckClient then gets wire.Refused with the text of err, and the caller of a request
// gets a *Fault, which is err itself if err is a *Fault. Senders with other ack modes have already received their
// result. A refused broadcast counts as missed. A stored message comes again if the id has a kind or hold.Sync:
// see Permanent and RetryAfter.
//
// Call Refuse before the message is acknowledged, which happens when its handler returns: see Config.ManualAck.
// A request can also be refused later. Refuse does not wait, and any goroutine may call it.
func (m Message) Refuse(err error) {
	if err == nil {
		err = errRefused
	}
	m.fail(err, m.c != nil && !errors.Is(err, handover.ErrInDoubt) || m.deadline != 0)
}

// ReplyFault answers a request with a failure, and refuses any other message: see Refuse.
func (m Message) ReplyFault(f *Fault) {
	m.fail(f, m.mayBeRequest())
}

// fail marks the message as refused, and tells its sender if that may be waiting. A refusal is an answer with a
// fault, which the node takes in place of the acknowledgement that it awaits.
func (m Message) fail(err error, senderWaits bool) {
	if m.via == nil {
		return
	}
	if m.via.dispatched.refuse(m.turn, err); m.via.cfg.Holder != nil && m.refused() {
		m.via.cfg.Holder.Refused(err)
	}
	if senderWaits {
		m.answer(nil, err)
	}
}

// refused reports whether the message that OnMessage got last is m, and has been refused.
func (m *Message) refused() bool { return m.via.dispatched.isRefused(m.turn) }

// lastDispatched remembers whether the latest message of OnMessage was refused. Handlers get copies of a Message, so
// the mark cannot be kept there. The value is the message's turn, which is even, plus 1 after a refusal.
type lastDispatched struct {
	value atomic.Uint64
	why   atomic.Pointer[error] // of the last refusal
}

// next returns the turn of the next message. It is never 0.
func (d *lastDispatched) next() uint64 {
	turn := d.value.Load()&^1 + 2
	d.value.Store(turn)
	return turn
}

func (d *lastDispatched) refuse(turn uint64, why error) {
	if turn != 0 && d.value.Load() == turn {
		d.why.Store(&why)
		d.value.CompareAndSwap(turn, turn+1)
	}
}

func (d *lastDispatched) isRefused(turn uint64) bool { return d.value.Load() == turn+1 }
