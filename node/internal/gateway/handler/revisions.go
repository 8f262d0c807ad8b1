package handler

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/gateway"
	"imroute/node/internal/hooks/admission"
	"imroute/node/internal/store"
)

// maySpeak asks the policy about a frame that adds a text to a stored message.
func (c *Clients) maySpeak(s *gateway.Session, a *state, f *wire.Frame) *wire.Error {
	if most := min(c.MaxPayload, store.MaxStream); f.Type == wire.TypeAppend && int64(f.Offset)+int64(len(f.Payload)) > int64(most) {
		return wire.Errorf(wire.TooLarge, "a streamed message has at most %d bytes", most)
	}
	deadline := clock.Now() + DefaultTimeout
	check := groupCheck{s: s, a: a, group: f.To}
	m := access.Message{Kind: f.Kind, To: f.To, Streamed: f.Type == wire.TypeAppend}
	m.Edit = f.Type == wire.TypeEdit || f.Type == wire.TypeData
	why := c.Policy.MaySend(c.ctx, s, m, check.joined)
	if why == nil && check.waited {
		why = c.afterWait(&check, deadline)
	}
	return why
}

// speak carries out such a frame in its turn, if the message hook allows it. It keeps f.
func (h hooked) speak(s *gateway.Session, f *wire.Frame) {
	refuse := func(why *wire.Error) { s.Ended(f.ID, wire.Outcome{Code: why.Code, Text: why.Text}) }
	signOfLife := f.Type == wire.TypeAppend && len(f.Payload) == 0 && f.End == 0
	screened := h.Policy.ScreensMessages(s, f.Kind) && !signOfLife
	reviewed := screened && f.Type == wire.TypeAppend && h.Hooks.WantsWholeStreams()
	var why *wire.Error
	var edit *store.Op // gives a streamed message the text that the hook wants
	step := &admission.Step{Bytes: wire.FrameSize(f), Drop: dropped(s, f.ID), Run: func() {
		if why == nil && reviewed { // the review may have ended during the wait
			_, why = h.reviewOf(s, f)
		}
		if why != nil {
			refuse(why)
			return
		}
		h.Clients.Stored(s, f)
		if edit != nil { // after a failure, the next review repeats it
			h.Coordinator.Do(*edit, DefaultTimeout, func(store.Answer, *wire.Error) {})
		}
	}}
	if screened {
		step.Ask = func(ctx context.Context) {
			why = h.screen(ctx, s, f)
			if why == nil && reviewed {
				edit, why = h.reviewPiece(ctx, s, f)
			}
		}
	}
	if step.Ask == nil && h.queue(s).Idle() {
		step.Run()
	} else if !h.enqueue(s, step) {
		refuse(wire.Errorf(wire.Overloaded, "too many messages wait for the back end's decision"))
	}
}

// screen asks the hook, and gives f the payload that it returns.
func (h hooked) screen(ctx context.Context, s *gateway.Session, f *wire.Frame) (why *wire.Error) {
	pending := access.PendingMessage{
		ID:   wire.MessageID{Instance: wire.Sender(s.Client(), s.ID().Instance), Counter: f.ID},
		From: s.Client(), Kind: f.Kind, To: f.To, Keep: true, Payload: f.Payload, Change: f.Type.String(), Seq: f.Seq,
		Offset: int(f.Offset), Open: f.Type == wire.TypeAppend && f.End == 0,
	}
	if f.Type == wire.TypeReact { // another key could not be removed
		pending.Payload = []byte(f.Key)
		_, why = h.Policy.ScreenMessage(ctx, s, pending, false)
		return why
	}
	f.Payload, why = h.Policy.ScreenMessage(ctx, s, pending, false)
	if why == nil && f.Type == wire.TypeAppend {
		return keepsLength(pending.Payload, f.Payload)
	}
	if why == nil && f.Type == wire.TypeData {
		return staysData(f.Payload)
	}
	return why
}

// keepsLength refuses a piece of a streamed message to which the hook has given another length. The
// sender's offsets would no longer fit.
func keepsLength(sent, screened []byte) *wire.Error {
	if len(sent) != len(screened) {
		return wire.Errorf(wire.Forbidden, "the back end has changed the length of a piece of a streamed message")
	}
	return nil
}

// staysData refuses data that the hook has replaced by something else.
func staysData(screened []byte) *wire.Error {
	if err := wire.CheckMessageData(string(screened)); err != nil {
		return wire.Errorf(wire.Forbidden, "the back end has changed the data: %v", err)
	}
	return nil
}
