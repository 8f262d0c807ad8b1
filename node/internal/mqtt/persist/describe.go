package persist

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// FirstSubscriptions returns at most limit subscriptions of a stored session, as its client wrote them.
func (st *Store) FirstSubscriptions(ctx context.Context, client wire.ClientID, limit int) (texts []string, err error) {
	r, err := st.ask(ctx, &question{Head: &mqttstate.HeadQuestion{Tenant: client.Tenant, ID: client.ID, Subscriptions: true}})
	if err != nil {
		return nil, err
	}
	first := r.Head.Subscriptions
	for _, sub := range first[:min(len(first), limit)] {
		texts = append(texts, (*mqttmsg.Subscription)(&sub).Text())
	}
	return texts, nil
}
