package handler

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing"
)

// YieldRequest is a wire.CallReturned.
type YieldRequest struct {
	Client wire.ClientID `cbor:"1,keyasint"`
	Epoch  wire.Epoch    `cbor:"2,keyasint"`
	Over   bool          `cbor:"3,keyasint,omitempty"` // all returned messages have their outcome
}

// Forward sends the next holder of an id what its holder has returned. When it returns, the other nodes hold back their
// messages to the id. A node that misses the notice may overtake the returned ones, which are then lost.
func (m *Moves) Forward(r gateway.Returns) {
	m.forwarding.Add(1)
	q, sent := YieldRequest{Client: r.ID, Epoch: r.Epoch}, make(chan struct{})
	if len(r.Direct) > 0 {
		m.askToYield(q)
		m.cfg.Router.Expect(r.ID)
		m.forwarding.Add(1)
		m.cfg.Go(func() {
			defer m.forwarding.Add(-1)
			m.yieldUntil(sent, q)
		})
	}
	m.cfg.Go(func() {
		defer m.forwarding.Add(-1)
		lost := r.Dropped
		if r.Listed > 0 && !m.cfg.Router.AwaitSuccessor(r.ID, r.Epoch) {
			lost += r.Listed
		}
		lost += m.cfg.Router.SendReturned(r.Epoch, r.Direct)
		close(sent)
		r.Done()
		if lost > 0 {
			m.cfg.Log.Warn("an id was given up with waiting messages, and no next holder has confirmed them", "client", r.ID.String(), "messages", lost)
		}
	})
}

// yieldUntil renews q until done is closed, and then ends it.
func (m *Moves) yieldUntil(done <-chan struct{}, q YieldRequest) {
	for !q.Over {
		select {
		case <-done:
			q.Over = true
		case <-time.After(routing.YieldTime / 4):
		case <-m.ctx.Done():
			return
		}
		m.askToYield(q)
	}
}

func (m *Moves) askToYield(q YieldRequest) {
	m.yield(&q)
	m.tellOthers(wire.CallReturned, q)
}

func (m *Moves) yield(q *YieldRequest) {
	if q.Over {
		m.cfg.Router.StopYielding(q.Client, q.Epoch)
	} else {
		m.cfg.Router.Yield(q.Client, q.Epoch)
	}
}

// HandleYield answers wire.CallReturned, which another node's Forward sends.
func (m *Moves) HandleYield(_ context.Context, _ wire.NodeID, q *YieldRequest) (*struct{}, error) {
	m.yield(q)
	return &struct{}{}, nil
}
