package coordinator

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// stopStream brings a Stop to the writer, and has the text reviewed if the store asks for that.
func (k *Coordinator) stopStream(op store.Op, timeout time.Duration, answer answerFunc) {
	deadline := clock.Now() + timeout
	k.writerConn.Add(op, timeout, func(a store.Answer, why *wire.Error) {
		switch {
		case why != nil || a.Code != store.Unreviewed:
			answer(a, why)
		case clock.Now() >= deadline:
			answer(store.Answer{}, wire.Errorf(wire.Unavailable, "the back end has not allowed the text yet: try again"))
		case !k.group.Go(func() { k.reviewAndStop(op, deadline, answer) }):
			answer(store.Answer{}, errStopping)
		}
	})
}

func (k *Coordinator) reviewAndStop(op store.Op, deadline time.Duration, answer answerFunc) {
	ctx, cancel := context.WithTimeout(k.ctx, deadline-clock.Now())
	defer cancel()
	why := k.clients.ReviewStop(ctx, &op)
	if why != nil {
		answer(store.Answer{}, why)
		return
	}
	k.stopStream(op, max(deadline-clock.Now(), time.Millisecond), answer)
}
