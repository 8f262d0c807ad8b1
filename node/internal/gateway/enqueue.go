package gateway

import (
	"cmp"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/telemetry/trace"
	"imroute/node/internal/transport"
)

// Every message enters a session's queue in the same three steps, under one hold of Session.mu:
// admitLocked decides, acceptLocked records the message, and the caller appends it in its own form:
// encoded, shared, or as an outbound message.

// offer is a message that asks for a place in a session's queue.
type offer struct {
	epoch     wire.Epoch // of the session that it is for; 0: any
	id        wire.MessageID
	repeats   repeats
	from      string // empty: the frame is no message
	payload   int    // its length
	size      int    // in the queue
	room      transport.Room
	stored    bool                 // the store keeps the message, so a refusal loses nothing
	shared    *wire.Shared         // nil: only this session has its bytes
	multicast *ownership.Multicast // see item.cast

	answer        bool // it passes a handover: see Session.HandsOver
	followsStored bool // see wire.Forward.After
	isForListener bool // it is live and direct, and neither an answer nor for a service
	malformed     bool // it lacks what the check for repeats needs
	mostUnacked   int  // messages that may wait for the client's ack; 0: the protocol bounds them

	ack     wire.AckMode      // AckNone: nobody waits for the outcome
	confirm transport.Confirm // when the waiter gets Delivered
	waiter  waiter
	expires time.Duration // on the clock of Gateway.now; 0: never
	trace   *trace.Step   // nil: the message is not traced

	sender      *peer     // set by admitLocked
	dueReceipts []receipt // receipts that the caller must give once it has released the lock
}

// repeats says how a session recognises a message that comes again.
type repeats uint8

const (
	neverRepeated repeats = iota
	inOrder               // see dedupe.took
	anyOrder              // see dedupe.tookAnyOrder
	withoutResult         // see dedupe.passed
	reordered             // see peer.tookOvertaken
)

// maxRepeats bounds how many repeats of one message wait for its result.
const maxRepeats = 8

// ampleTimes queueMost is the room of transport.Ample.
const ampleTimes = 8

// confirmOf says when a client with a codec has a message.
func confirmOf(ack wire.AckMode) transport.Confirm {
	if ack == wire.AckClient {
		return transport.WhenAcked
	}
	return transport.WhenWritten
}

// admitLocked reports whether a message is to be queued. If not, code is the result for its sender,
// which is None for some repeats.
func (s *Session) admitLocked(o *offer) (code wire.Code, admitted bool) {
	epoch := cmp.Or(s.epoch, o.epoch)
	forNextSession := s.deferredEnd != nil && o.multicast == nil && !o.stored // its sender can repeat it; see ackWait
	if s.closing || forNextSession || epoch == 0 || o.epoch != 0 && o.epoch != epoch {
		if !o.stored && (o.multicast == nil || s.replayer.listLocked() == nil) {
			s.g.st.drop(DropClosed, 1)
		}
		return wire.NotOwner, false
	}
	if code := s.move.refusalLocked(o); code != wire.None {
		return code, false
	}
	if code := s.move.unreadRefusal(o, s.client, s.id.Instance); code != wire.None {
		return code, false
	}
	if o.stored && o.multicast != nil && s.replayer.position.hasReplayed(o.shared.Frame()) {
		s.g.st.drop(DropDuplicate, 1)
		return wire.None, false
	}
	if o.followsStored && !o.answer && (s.replayer.holding || s.phase != open) { // the stored message may be in the replay
		return wire.NotReady, false
	}
	if o.repeats != neverRepeated {
		if o.malformed {
			return wire.BadRequest, false
		}
		state, sender, first := s.dedupe.look(o.id.Instance, o.id.Counter)
		if state == overtaken && s.replayer.canReorder(o) && s.dedupe.hasEarlier(o.id) {
			state, o.repeats = fresh, reordered
		}
		if o.repeats == anyOrder && state != repeated {
			state = fresh
		}
		if state != fresh {
			return s.notFreshLocked(state, first, o.ack, o.waiter), false
		}
		o.sender = sender
	}
	if s.outcomes.areTooMany(o) {
		o.dueReceipts = s.outcomes.expireUnackedLocked(s.g.coarseNow(), o.dueReceipts)
		if s.outcomes.areTooMany(o) {
			s.g.st.drop(DropUnacked, 1)
			return wire.Overloaded, false
		}
	}
	switch {
	case s.writer.hasRoomLocked(o):
		return wire.None, true
	case o.stored || o.room == transport.Spare: // the caller waits for Drained
		s.writer.noteRefused(o.size)
	default:
		s.g.st.drop(DropQueueFull, 1)
	}
	return wire.Overloaded, false
}

func (s *Session) notFreshLocked(state idState, first *seen, ack wire.AckMode, w waiter) wire.Code {
	if state == overtaken {
		s.g.st.drop(DropOutOfOrder, 1)
		return wire.OutOfOrder
	}
	s.g.st.drop(DropDuplicate, 1)
	switch {
	case ack == wire.AckNone:
		return wire.None
	case state == forgotten:
		return wire.Unknown
	case first.p == nil:
		return first.code
	case len(first.p.more) >= maxRepeats:
		return wire.Overloaded
	}
	first.p.more = append(first.p.more, w)
	return wire.None
}

// acceptLocked records an admitted message for its sender, for repeats and for operators. It returns
// the item that the caller must queue.
func (s *Session) acceptLocked(o *offer) item {
	it := item{expires: o.expires, trace: o.trace, multicast: o.multicast}
	if o.shared != nil {
		it.shared, it.size = o.shared, o.size
	}
	s.out.reserveLocked(o.size, o.shared)
	switch {
	case o.ack == wire.AckNone:
	case o.confirm == transport.WhenQueued:
		o.dueReceipts = append(o.dueReceipts, receipt{o.waiter, wire.Delivered, s.client})
	default:
		it.p = s.outcomes.await(o)
	}
	switch o.repeats {
	case inOrder:
		sender := s.dedupe.took(o.sender, o.id.Instance, o.id.Counter, it.p)
		sender.direct = sender.direct || o.multicast == nil
	case anyOrder:
		s.dedupe.tookAnyOrder(o.sender, o.id.Instance, o.id.Counter, it.p)
	case reordered:
		o.sender.tookOvertaken(o.id.Counter, it.p)
	case withoutResult:
		s.dedupe.passed(o.sender, o.id.Instance, o.id.Counter)
	}
	if o.from != "" {
		s.latest.add(o.from, o.payload, s.g.coarseNow())
	}
	if o.trace != nil {
		o.trace.Client, o.trace.Epoch = s.client.ID, s.epoch
		s.g.cfg.Trace.Add(*o.trace)
	}
	return it
}
