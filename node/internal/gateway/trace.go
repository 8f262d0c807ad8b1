package gateway

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/telemetry/trace"
	"imroute/node/internal/transport"
	"imroute/node/internal/transport/handover"
)

// queuedStep returns the step in which m is queued, or nil if the message is not traced.
func queuedStep(m *wire.Forward) *trace.Step {
	if !m.Traced {
		return nil
	}
	return new(trace.Of(admin.TraceQueued, m))
}

// stepOf returns the step in which a deliver frame is queued, or nil if the message is not traced.
func (s *Session) stepOf(f *wire.Frame) *trace.Step {
	if !s.g.cfg.Trace.Follows(s.client.Tenant, f.From, s.client.ID, f.Trace) {
		return nil
	}
	return s.newStep(admin.TraceQueued, f)
}

func (s *Session) newStep(event string, f *wire.Frame) *trace.Step {
	step := trace.Of(event, &wire.Forward{
		Tenant: s.client.Tenant, From: f.From, To: f.To, Kind: f.Kind, Instance: f.Instance, Counter: f.ID, Ack: f.Ack, Payload: f.Payload, Trace: f.Trace,
	})
	step.Seq = f.Seq
	return &step
}

// traceHop notes in step which node the message f came from. Without a step, the message's group may be traced. That
// takes one step on each node, since a step for each member would flood the trace. c may be nil.
func (s *Session) traceHop(step *trace.Step, f *wire.Frame, c *ownership.Multicast) {
	steps := s.g.cfg.Trace
	if !steps.On() || f.Type != wire.TypeDeliver {
		return
	}
	var via wire.NodeID
	if f.Seq != 0 {
		via = s.g.cfg.Backend.StoreWriter()
	} else if c != nil {
		via = c.Via
	}
	group, id := wire.ClientID{Tenant: s.client.Tenant, ID: f.To}, wire.MessageID{Instance: f.Instance, Counter: f.ID}
	switch {
	case step != nil:
		step.Via = via
	case via != 0 && f.Kind == wire.ToGroup && f.From != s.client.ID && steps.FirstOf(group, id):
		arrival := s.newStep(admin.TraceArrived, f)
		arrival.Via, arrival.Client = via, s.client.ID
		steps.Add(*arrival)
	}
}

// traceWritten records that a message was written. If that failed and somebody waits for the
// outcome, traceEnd records it.
func (w *writer) traceWritten(it *item, err error) {
	if it.trace == nil || err != nil && it.p != nil {
		return
	}
	next := *it.trace
	if next.Event = admin.TraceWritten; err != nil {
		next.Event, next.Text = admin.TraceDropped, "the connection ended first"
	}
	w.s.g.cfg.Trace.Add(next)
}

// traceEnd records the outcome of a message that somebody waits for. A message that needs no
// acknowledgement gets no step after it was written.
func (o *outcomes) traceEnd(p *awaited, code wire.Code) {
	if p.trace == nil || code == wire.Delivered && p.confirm != transport.WhenAcked {
		return
	}
	next := *p.trace
	if next.Event = admin.TraceAcknowledged; code != wire.Delivered {
		next.Event, next.Code = admin.TraceDropped, code
	}
	o.s.g.cfg.Trace.Add(next)
}

// traceAbsent records that a message has found its recipient between two sessions. step may be nil.
func (r *replayer) traceAbsent(step *trace.Step, kept bool) {
	if step == nil {
		return
	}
	step.Event, step.Client, step.Epoch = admin.TraceKept, r.s.client.ID, r.s.epoch
	if !kept {
		step.Event, step.Code = admin.TraceDropped, wire.NotOwner
	}
	r.s.g.cfg.Trace.Add(*step)
}

// traceSession records an event that concerns no single message. The session is locked.
func (r *replayer) traceSession(event, text string) {
	s := r.s
	if steps := s.g.cfg.Trace; steps.Follows(s.client.Tenant, s.client.ID, "", "") {
		steps.Add(trace.Step{Event: event, Tenant: s.client.Tenant, Client: s.client.ID, Epoch: s.epoch, Text: text})
	}
}

// markTracedLocked asks a Go program to report what its handler does with a traced message, which is queued next.
// The caller must not have chosen a chunk yet. A message that only has a trace context gets no such steps.
func (h *move) markTracedLocked(o *offer) {
	m := o.trace
	if m != nil && h.terms == programHandover && !o.answer && h.s.g.cfg.Trace.Follows(m.Tenant, m.From, h.s.client.ID, "") {
		h.sendStepLocked(&wire.Frame{
			Type: wire.TypePong, Handover: handover.Traced, Instance: m.ID.Instance, ID: m.ID.Counter,
			Client: m.From, To: m.To, Kind: m.Kind, Ack: m.Ack, Count: uint32(m.Size), Seq: m.Seq,
		})
	}
}

var handlerEnds = map[uint32]string{
	handover.Returned: "returned", handover.Refused: "refused", handover.Panicked: "panicked", handover.Skipped: "skipped",
}

// traceHandler records such a report.
func (h *move) traceHandler(f *wire.Frame) {
	s := h.s
	if h.terms != programHandover || !s.g.cfg.Trace.Follows(s.client.Tenant, f.Client, s.client.ID, "") {
		return
	}
	step := trace.Of(admin.TraceHandled, &wire.Forward{
		Tenant: s.client.Tenant, From: f.Client, To: f.To, Kind: f.Kind, Instance: f.Instance, Counter: f.ID, Ack: f.Ack, Epoch: s.Epoch(),
	})
	step.Client, step.Size, step.Seq, step.Text = s.client.ID, int(f.Count), f.Seq, handlerEnds[f.Handover]
	if f.Handover == handover.Began {
		step.Event = admin.TraceHandling
	}
	s.g.cfg.Trace.Add(step)
}
