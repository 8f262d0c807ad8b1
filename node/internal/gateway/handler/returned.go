package handler

import (
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing"
)

// Forward sends the next holder of an id what its holder has returned. When it returns, the other nodes hold back their
// messages to the id. A node that does not answer may overtake the returned ones, which are then lost.
func (m *Moves) Forward(r gateway.Returns) {
	m.forwarding.Add(1)
	q, sent := Notice{Client: r.ID, Epoch: r.Epoch}, make(chan struct{})
	if len(r.Direct) > 0 {
		m.tellAll(q)
		m.cfg.Router.Expect(r.ID)
		m.forwarding.Add(1)
		m.cfg.Go(func() {
			defer m.forwarding.Add(-1)
			m.yieldUntil(sent, q)
		})
	}
	m.cfg.Go(func() {
		defer m.forwarding.Add(-1)
		giveUp := clock.Now() + routing.ReturnedTimeout
		lost := r.Dropped + m.cfg.Router.SendReturned(r.Epoch, r.Direct)
		close(sent)
		r.Done()
		if r.Listed > 0 && !m.cfg.Router.AwaitSuccessor(r.ID, r.Epoch, giveUp) {
			lost += r.Listed
		}
		if lost > 0 {
			m.cfg.Log.Warn("an id was given up with waiting messages, and no next holder has confirmed them", "client", r.ID.String(), "messages", lost)
		}
	})
}

// yieldUntil renews q until done is closed, and then ends it.
func (m *Moves) yieldUntil(done <-chan struct{}, q Notice) {
	for !q.Over {
		select {
		case <-done:
			q.Over = true
		case <-time.After(routing.YieldTime / 4):
		case <-m.ctx.Done():
			return
		}
		m.tellAll(q)
	}
}
