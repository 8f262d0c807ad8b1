package client

import (
	"bytes"

	"imroute/mesh/wire"
)

// The handlers of an id with hold.Kind.ShareWrites run ahead of the disk. Whatever they send waits here until the store has
// the state that it may reveal.

// awaitWrites precedes each call that other clients can observe.
func (c *Client) awaitWrites() error {
	if c.cfg.Holder == nil {
		return nil
	}
	return c.cfg.Holder.AwaitWrites()
}

// reply answers a request. The outcome is not reported: the requester has a time-out.
func (c *Client) reply(to string, id wire.MessageID, trace string, payload []byte, err error) {
	holder := c.cfg.Holder
	if holder == nil || !holder.SharesWrites.Load() {
		c.replyAtOnce(to, id, trace, payload, unlessLost(err, c.awaitWrites())) // the caller may be the handler of another id
		return
	}
	kept := bytes.Clone(payload)
	holder.AfterWrites(len(kept), func(lost error) { c.replyAtOnce(to, id, trace, kept, unlessLost(err, lost)) })
}

// unlessLost returns the error of an answer, or the fault that replaces an answer from a lost state.
func unlessLost(err, lost error) error {
	if lost != nil { // the handler may have saved something before
		return &Fault{Code: wire.FaultLost, Text: lost.Error()}
	}
	return err
}

func (m *Message) answer(payload []byte, err error) {
	if m.atOnce {
		m.via.replyAtOnce(m.From, m.ID, m.Trace, payload, err)
	} else {
		m.via.reply(m.From, m.ID, m.Trace, payload, err)
	}
}

// AnswerAtOnce implements handover.Session. message is a *Message.
func (heldSession) AnswerAtOnce(message any) { message.(*Message).atOnce = true }
