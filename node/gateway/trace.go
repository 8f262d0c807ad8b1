package gateway

import (
	"imroute/mesh/wire"
	"imroute/node/trace"
)

// traceLocked records that a message was queued, and keeps its step for those that follow. The
// message is the last one in the queue.
func (s *Session) traceLocked(step trace.Step, p *awaited) {
	step.Client, step.Epoch = s.client.ID, s.epoch
	s.g.cfg.Trace.Add(step)
	c := s.dlv.chunks[len(s.dlv.chunks)-1]
	c.items[len(c.items)-1].trace = &step
	if p != nil {
		p.trace = &step
	}
}

// noteFrameLocked notes a message that did not come as a wire.Forward. If the sender or this client
// is traced, it calls traceLocked.
func (s *Session) noteFrameLocked(f *wire.Frame, p *awaited) {
	if f.Type != wire.TypeDeliver {
		return
	}
	s.latest.add(f.From, len(f.Payload), s.g.coarseNow())
	if step := s.stepOf(f); step != nil {
		s.traceLocked(*step, p)
	}
}

// stepOf returns the step in which a deliver frame is queued, or nil if the message is not traced.
func (s *Session) stepOf(f *wire.Frame) *trace.Step {
	if !s.g.cfg.Trace.Follows(s.client.Tenant, f.From, s.client.ID, f.Trace) {
		return nil
	}
	step := trace.Of(trace.Queued, &wire.Forward{
		Tenant: s.client.Tenant, From: f.From, To: f.To, Kind: f.Kind, Instance: f.Instance, Counter: f.ID, Ack: f.Ack, Payload: f.Payload, Trace: f.Trace,
	})
	step.Seq = f.Seq
	return &step
}

// traceWritten records that a message was written. If that failed and somebody waits for the
// outcome, traceEnd records it.
func (s *Session) traceWritten(it *item, err error) {
	if it.trace == nil || err != nil && it.p != nil {
		return
	}
	next := *it.trace
	if next.Event = trace.Written; err != nil {
		next.Event, next.Text = trace.Dropped, "the connection ended first"
	}
	s.g.cfg.Trace.Add(next)
}

// traceEnd records the outcome of a message that somebody waits for. A message that needs no
// acknowledgement gets no step after it was written.
func (s *Session) traceEnd(p *awaited, code wire.Code) {
	if p.trace == nil || code == wire.Delivered && !p.client {
		return
	}
	next := *p.trace
	if next.Event = trace.Acknowledged; code != wire.Delivered {
		next.Event, next.Code = trace.Dropped, code
	}
	s.g.cfg.Trace.Add(next)
}

// traceSession records a login or the end of a session.
func (s *Session) traceSession(event string) {
	if !s.g.cfg.Trace.Follows(s.client.Tenant, s.client.ID, "", "") {
		return
	}
	s.mu.Lock()
	step := trace.Step{Event: event, Tenant: s.client.Tenant, Client: s.client.ID, Epoch: s.epoch, Code: s.code, Text: s.text}
	if event == trace.Login && s.phase == open {
		step.Text = s.RemoteAddr()
	}
	s.mu.Unlock()
	s.g.cfg.Trace.Add(step)
}
