package client

import (
	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// This file reports what the handler of a held id does with a message, for metrics and for `imctl trace`.

// takeTraceMark returns the node's step Traced if that has announced this deliver frame, and otherwise nil.
func (s *session) takeTraceMark(f *wire.Frame) (mark *wire.Frame) {
	if s.traceMark != nil && s.traceMark.Instance == f.Instance && s.traceMark.ID == f.ID {
		mark, s.traceMark = s.traceMark, nil
	}
	return mark
}

// noteHandler takes one of the steps from handover.Began to handover.Skipped.
func (c *Client) noteHandler(m *Message, step uint32) {
	switch step {
	case handover.Refused:
		c.cfg.Holder.Outcomes.Refused.Add(1)
	case handover.Skipped:
		c.cfg.Holder.Outcomes.Skipped.Add(1)
	}
	if m.traceMark != nil {
		c.tellHandlerStep(m.traceMark, step)
	}
}

func (c *Client) tellHandlerStep(mark *wire.Frame, step uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.cur; s != nil && c.ended == nil {
		mark.Type, mark.Handover = wire.TypePing, step
		s.out.append(mark)
		s.kickLocked()
	}
}

// returnStep is the step of a handler that has returned.
func (m *Message) returnStep() uint32 {
	if m.refused() {
		return handover.Refused
	}
	return handover.Returned
}
