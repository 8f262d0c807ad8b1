package handler

import "imroute/node/internal/gateway"

// Forward sends the next holder of an id what its holder has returned. When it returns, the other nodes hold back their
// messages to the id. A node that does not answer may overtake the returned ones, which are then lost.
func (m *Moves) Forward(r gateway.Returns) {
	m.forwarding.Add(1)
	yield, direct := Notice{Client: r.ID, Epoch: r.Epoch}, len(r.Direct) > 0
	if direct {
		m.notices.begin(yield)
		m.cfg.Router.Expect(r.ID)
	}
	m.cfg.Go(func() {
		defer m.forwarding.Add(-1)
		lost := r.Dropped + m.cfg.Router.SendReturned(r.Epoch, r.Direct)
		r.Done()
		if direct {
			m.notices.end(yield)
		}
		if r.Listed > 0 {
			m.cfg.Router.StartUntil(r.ID, r.Retention.Ended())
			if !r.Retention.Confirmed() {
				lost += r.Listed
			}
		}
		if lost > 0 {
			m.cfg.Log.Warn("an id was given up with waiting messages, and no next holder has confirmed them", "client", r.ID.String(), "messages", lost)
		}
	})
}

// Forwarding returns the number of ids whose returned messages a node must wait for before it ends. The last node of a
// cluster has none, because no next holder can come.
func (m *Moves) Forwarding() int {
	if n := m.forwarding.Load(); n > 0 && len(m.others()) > 0 {
		return int(n)
	}
	return 0
}
