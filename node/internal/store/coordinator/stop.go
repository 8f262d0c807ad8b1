package coordinator

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// Reviewer stands for the message hook.
type Reviewer interface {
	// Screens tells whether the hook sees a session's messages to a kind of recipient.
	Screens(s Session, kind wire.Kind) bool
	// ReviewStop follows store.Unreviewed. It makes stop name the text that the hook allows, if any.
	ReviewStop(ctx context.Context, stop *store.Op) *wire.Error
}

func (k *Coordinator) screens(s Session, kind wire.Kind) bool {
	return k.cfg.Reviewer != nil && k.cfg.Reviewer.Screens(s, kind)
}

// stopStream brings a Stop to the writer, and has the text reviewed if the store asks for that.
func (k *Coordinator) stopStream(op store.Op, timeout time.Duration, answer answerFunc) {
	deadline := clock.Now() + timeout
	k.line.Add(op, timeout, func(a store.Answer, why *wire.Error) {
		switch {
		case why != nil || a.Code != store.Unreviewed:
			answer(a, why)
		case k.cfg.Reviewer == nil || clock.Now() >= deadline:
			answer(store.Answer{}, wire.Errorf(wire.Unavailable, "the back end has not allowed the text yet: try again"))
		case !k.group.Go(func() { k.reviewAndStop(op, deadline, answer) }):
			answer(store.Answer{}, errStopping)
		}
	})
}

func (k *Coordinator) reviewAndStop(op store.Op, deadline time.Duration, answer answerFunc) {
	ctx, cancel := context.WithTimeout(k.ctx, deadline-clock.Now())
	defer cancel()
	why := k.cfg.Reviewer.ReviewStop(ctx, &op)
	if why != nil {
		answer(store.Answer{}, why)
		return
	}
	k.stopStream(op, max(deadline-clock.Now(), time.Millisecond), answer)
}
