package persist

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// previewLifetime is how long a Preview may take, and how long after its start Open relies on it.
const previewLifetime = time.Second

// Preview is a session as it was shortly before its client was registered. A nil Preview knows nothing.
type Preview struct {
	began time.Duration
	done  chan struct{}
	head  *mqttstate.Head // fixed once done is closed; nil: the writer has not answered
}

// Preview begins to read the session of a client. It does not block.
func (st *Store) Preview(client wire.ClientID) *Preview {
	p := &Preview{began: clock.Now(), done: make(chan struct{})}
	read := func() {
		defer close(p.done)
		ctx, cancel := context.WithTimeout(st.ctx, previewLifetime)
		defer cancel()
		q := &question{Head: &mqttstate.HeadQuestion{Tenant: client.Tenant, ID: client.ID, Subscriptions: true}}
		var r reply
		if st.opens.Ask(ctx, q, &r) == nil {
			p.head = &r.Head
		}
	}
	if !st.cfg.Coordinator.Stores() || !st.group.Go(read) {
		return nil
	}
	return p
}

func (p *Preview) await(ctx context.Context) *mqttstate.Head {
	if p == nil {
		return nil
	}
	select {
	case <-p.done:
		return p.head
	case <-ctx.Done():
		return nil
	}
}

// Subscriptions waits for the first page of the session's subscriptions.
func (p *Preview) Subscriptions(ctx context.Context) (all []mqttmsg.Subscription) {
	if h := p.await(ctx); h != nil {
		for _, sub := range h.Subscriptions {
			all = append(all, mqttmsg.Subscription(sub))
		}
	}
	return all
}

// showsNoConnection reports whether the former connection had left the session a moment ago.
func (p *Preview) showsNoConnection(ctx context.Context) bool {
	h := p.await(ctx)
	return h != nil && h.Owner == mqttstate.Owner{} && clock.Now() < p.began+previewLifetime
}
