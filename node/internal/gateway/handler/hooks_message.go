package handler

import (
	"context"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/gateway"
	"imroute/node/internal/hooks/admission"
	"imroute/node/internal/mqtt"
)

func (h hooked) Send(s *gateway.Session, f *wire.Frame) {
	wanted := h.Policy.ScreensMessages(s, f.Kind) && !h.Hooks.Spares(f.Keep != 0) && f.Unschedule == ""
	if !wanted && h.queue(s).Idle() {
		h.Clients.Send(s, f)
		return
	}
	m := &waitingMessage{hooked: h, s: s, f: f.Clone()}
	m.f.Trace = strings.Clone(f.Trace)
	m.startClock()
	step := &admission.Step{Bytes: wire.FrameSize(f) + len(f.Props) + wire.RefBytes(f.Refs), Run: m.send, Drop: dropped(s, f.ID)}
	if wanted {
		step.Ask = m.ask
	}
	if !h.enqueue(s, step) {
		h.Router.Refuse(s, m.forward(), wire.Errorf(wire.Overloaded, "too many messages wait for the back end's decision"))
	}
}

// waitingMessage is a message in the queue of its session.
type waitingMessage struct {
	hooked
	s   *gateway.Session
	f   *wire.Frame
	why *wire.Error // nil: the message may go
}

func clockMS() int64 { return int64(clock.Now() / time.Millisecond) }

// startClock turns the time-out into a deadline, so that the wait counts.
func (m *waitingMessage) startClock() {
	now := clockMS()
	left, in := wire.TimeLeft(m.f.TimeoutMS, now)
	if !in {
		return
	}
	if left == 0 {
		left = uint32(DefaultTimeout.Milliseconds())
	}
	m.f.TimeoutMS = wire.Deadline(min(left, uint32(wire.MaxTimeout.Milliseconds())), now)
}

var errTooLate = wire.Errorf(wire.Timeout, "the message was not sent: its time-out passed while the back end decided")

func (m *waitingMessage) late() bool {
	_, in := wire.TimeLeft(m.f.TimeoutMS, clockMS())
	return !in
}

func (m *waitingMessage) forward() *wire.Forward {
	from := m.s.Client()
	return &wire.Forward{
		Tenant: from.Tenant, From: senderOf(m.s, m.f).ID, Kind: m.f.Kind, To: m.f.To,
		Instance: wire.Sender(from, m.s.ID().Instance), Counter: m.f.ID, Ack: m.f.Ack, Trace: m.f.Trace, Props: m.f.Props,
	}
}

// id returns the id that recipients will see.
func (m *waitingMessage) id() wire.MessageID {
	f, sender := m.f, wire.Sender(m.s.Client(), m.s.ID().Instance)
	switch {
	case f.Keep != 0:
		return m.storedID(m.s, sender, f).MessageID
	case f.Kind == wire.ToService:
		sender = m.s.ID().Instance
	}
	return wire.MessageID{Instance: wire.MulticastSender(sender, f.Kind, f.To), Counter: f.ID}
}

func (m *waitingMessage) ask(ctx context.Context) {
	f := m.f
	if m.late() {
		m.why = errTooLate
		return
	}
	if f.Keep != 0 && f.Instance != 0 || f.Request != 0 && f.ReInstance != 0 {
		f.Digest = digestOf(f)
	}
	pending := access.PendingMessage{
		ID: m.id(), From: m.s.Client(), Kind: f.Kind, To: f.To, Keep: f.Keep != 0, Refs: f.Refs, Payload: f.Payload,
		Open: f.Open != 0,
	}
	if direct, err := mqttmsg.Decode(f.Props); err == nil { // only MQTT has them
		pending.MQTT = mqtt.DetailsOf(direct)
	}
	f.Payload, m.why = m.Policy.ScreenMessage(ctx, m.s, pending, f.Re != 0)
	if m.why == nil && pending.Open {
		m.why = keepsLength(pending.Payload, f.Payload)
	}
	if m.why == nil && f.Data != "" {
		m.why = m.askData(ctx, pending)
	}
}

// askData gives the hook the data of a message as a payload, so that a filter of texts covers it.
func (m *waitingMessage) askData(ctx context.Context, pending access.PendingMessage) *wire.Error {
	pending.ID.Instance = ^pending.ID.Instance // a hook may remember its answer by the id
	pending.Change, pending.Payload, pending.Open = wire.TypeData.String(), []byte(m.f.Data), false
	data, why := m.Policy.ScreenMessage(ctx, m.s, pending, m.f.Re != 0)
	if why != nil {
		return why
	}
	m.f.Data = string(data)
	return staysData(data)
}

func (m *waitingMessage) send() {
	switch {
	case m.why == errTooLate, m.why == nil && m.late():
		m.Router.Refuse(m.s, m.forward(), errTooLate)
	case m.why == nil:
		m.Clients.Send(m.s, m.f)
	case m.f.Keep == 0:
		m.Router.Refuse(m.s, m.forward(), m.why)
	default:
		refused := m.forward()
		id := m.storedID(m.s, refused.Instance, m.f)
		m.Coordinator.Refuse(m.Router.FollowStored(m.s, refused, id.MessageID), refused, id, m.why)
	}
}
