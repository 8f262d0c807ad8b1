package stored

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/history/ledger"
	"imroute/node/internal/routing/message"
)

// FirstSubscriptions returns at most limit subscriptions of a stored session, as its client wrote them.
func (st *Store) FirstSubscriptions(ctx context.Context, client wire.ClientID, limit int) (texts []string, err error) {
	r, err := st.ask(ctx, &question{Head: &ledger.HeadQuestion{Tenant: client.Tenant, ID: client.ID, Subscriptions: true}})
	if err != nil {
		return nil, err
	}
	first := r.Head.Subscriptions
	for _, sub := range first[:min(len(first), limit)] {
		texts = append(texts, (*message.Subscription)(&sub).Text())
	}
	return texts, nil
}
