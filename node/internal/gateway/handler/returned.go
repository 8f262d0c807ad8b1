package handler

import (
	"context"
	"sync/atomic"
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

// Forward sends the next holder of an id what the holder of this epoch has returned. When it returns, the other
// nodes hold back their messages to the id. A node that misses the notice may overtake these, which are then lost.
func (m *Moves) Forward(id wire.ClientID, epoch wire.Epoch, messages []gateway.Returned) {
	m.forwarding.Add(1)
	q := YieldRequest{Client: id, Epoch: epoch}
	m.askToYield(q)
	m.cfg.Router.Expect(id)
	var open, lost atomic.Int64
	open.Store(int64(len(messages)))
	done := make(chan struct{})
	for _, r := range messages {
		report := r.Report
		m.cfg.Router.SendReturned(&r.Message, epoch, r.Timeout, func(o wire.Outcome) {
			if report != nil {
				report(o)
			} else if o.Code != wire.Delivered {
				lost.Add(1)
			}
			if open.Add(-1) == 0 {
				close(done)
			}
		})
	}
	m.cfg.Go(func() {
		defer m.forwarding.Add(-1)
		m.yieldUntil(done, q)
		if n := lost.Load(); n > 0 {
			m.cfg.Log.Warn("an id was given up with waiting messages, and no next holder has confirmed them", "client", id.String(), "messages", n)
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
