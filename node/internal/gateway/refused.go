package gateway

import (
	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// onRefusal takes an answer with a fault in place of the acknowledgement of the message that it names. It returns
// false if no such acknowledgement is awaited, and the answer must go to the sender like any other.
//
// With wire.FaultDropped, a holder that is giving up its id returns a message that it has not begun. That goes to
// the successor, but only when this session has ended, which would take it for a repeat.
func (o *outcomes) onRefusal(f *wire.Frame) bool {
	s := o.s
	s.mu.Lock()
	p := o.unacked[wire.MessageID{Instance: f.ReInstance, Counter: f.Re}]
	if p == nil || !p.taken || p.toService { // a service acknowledges a request, and answers it too
		s.mu.Unlock()
		return false
	}
	var due []receipt
	if f.Fault == wire.FaultDropped && s.HandsOver() {
		p.taken, p.returned = false, true
	} else {
		due = o.resolveLocked(p, wire.Refused, nil)
	}
	end, last := s.deferredEnd, s.deferredEnd != nil && !o.expectsAck()
	s.mu.Unlock()
	text := clipTo(string(f.Payload), wire.MaxStatusText)
	if s.g.cfg.Backend.ScreensMessages(s) { // no hook sees a refusal
		text = ""
	}
	sendRefusals(due, text)
	if f.Ack != wire.AckNone {
		s.Result(f.ID, wire.Delivered, "", "")
	}
	if last {
		s.Close(end.Code, end.Text)
	}
	return true
}

// onAckFrame takes an acknowledgement or a receipt. With the code Refused, the client has dropped the message instead,
// and no later receipt may confirm it.
func (o *outcomes) onAckFrame(f *wire.Frame) {
	id := wire.MessageID{Instance: f.Instance, Counter: f.ID}
	if f.Code == wire.Refused {
		o.onUnheard(id)
	} else {
		o.onAck(id)
	}
}

func (o *outcomes) onUnheard(id wire.MessageID) {
	s := o.s
	var due []receipt
	s.mu.Lock()
	if p := o.unacked[id]; p != nil && p.taken {
		due = o.resolveLocked(p, wire.Refused, nil)
	} else if p, _ := o.unconfirmed.find(id); p != nil {
		due = o.resolveLocked(p, wire.Refused, nil)
		o.unconfirmed.popResolved()
	}
	end, last := s.deferredEnd, s.deferredEnd != nil && !o.expectsAck()
	s.mu.Unlock()
	sendRefusals(due, "the recipient has no listener for messages")
	if last {
		s.Close(end.Code, end.Text)
	}
}

func sendRefusals(due []receipt, text string) {
	for _, r := range due {
		if to, ok := r.to.(ownership.RefusalReceipt); ok {
			to.Refusal(r.ref, text)
		} else {
			r.to.Receipt(r.by, r.ref, r.code)
		}
	}
}

func (h *move) lacksHandlerLocked(o *offer) bool { return h.deaf && o.isForListener }

// whyRefusedLocked explains why the session has just answered an offer with wire.Refused. A duplicate gets the code of
// the first message, but not the application's reason, which the session does not keep.
func (h *move) whyRefusedLocked(o *offer) string {
	if h.lacksHandlerLocked(o) {
		return "the recipient has no handler for messages and requests, like an id that serves only HTTP"
	}
	return "the recipient has already refused this message"
}
