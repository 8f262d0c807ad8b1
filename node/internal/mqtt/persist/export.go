package persist

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// This file reads what is stored of a user.

// Visit gets the messages of an export. Its error ends the export.
type Visit func(*mqttmsg.Message) error

// export visits the messages of one reply that are not gone.
func (st *Store) export(ctx context.Context, q mqttstate.ExportQuestion, visit Visit) (mqttstate.Exported, error) {
	r, err := st.ask(ctx, &question{Export: &q})
	if err != nil {
		return mqttstate.Exported{}, err
	}
	for i := 0; i < len(r.Export.Messages) && err == nil; i++ {
		var m *mqttmsg.Message
		if m, err = mqttstate.MessageOf(&r.Export.Messages[i], st.corrections()); m != nil {
			err = visit(m)
		}
	}
	return r.Export, err
}

// SessionsOf returns the ids of a user's clients that have a stored session or a will.
func (st *Store) SessionsOf(ctx context.Context, user wire.ClientID) ([]string, error) {
	if !st.cfg.Coordinator.Stores() {
		return nil, nil
	}
	e, err := st.export(ctx, mqttstate.ExportQuestion{Tenant: user.Tenant, User: user.ID}, nil)
	return e.IDs, err
}

// VisitSubscriptions visits those of a stored session.
func (st *Store) VisitSubscriptions(ctx context.Context, client wire.ClientID, visit func(*mqttmsg.Subscription) error) error {
	for q := (mqttstate.HeadQuestion{Tenant: client.Tenant, ID: client.ID, Subscriptions: true}); ; {
		r, err := st.ask(ctx, &question{Head: new(q)})
		if err != nil || len(r.Head.Subscriptions) == 0 {
			return err
		}
		for _, sub := range r.Head.Subscriptions {
			if err := visit((*mqttmsg.Subscription)(&sub)); err != nil {
				return err
			}
		}
		q.Skip += len(r.Head.Subscriptions)
	}
}

// VisitWill visits the will of a client, if it has one.
func (st *Store) VisitWill(ctx context.Context, client wire.ClientID, visit Visit) error {
	_, err := st.export(ctx, mqttstate.ExportQuestion{Tenant: client.Tenant, ID: client.ID, Will: true}, visit)
	return err
}

// VisitQueue visits the messages that wait for a client, as far as it would still get them.
func (st *Store) VisitQueue(ctx context.Context, client wire.ClientID, visit Visit) error {
	known := memberships{}
	allowed := func(m *mqttmsg.Message) error {
		if may, err := st.mayRead(ctx, client, m.Topic, known); err != nil || !may {
			return err
		}
		return visit(m)
	}
	for q := (mqttstate.ExportQuestion{Tenant: client.Tenant, ID: client.ID}); ; {
		page, err := st.export(ctx, q, allowed)
		if q.After = page.Next; err != nil || page.Next == 0 {
			return err
		}
	}
}

// VisitPublished visits the messages that Purge would delete, each one once.
func (st *Store) VisitPublished(ctx context.Context, user wire.ClientID, visit Visit) error {
	visited := map[uint64]bool{}
	for search := (&mqttstate.Search{Tenant: user.Tenant, User: user.ID}); search != nil && st.cfg.Coordinator.Stores(); {
		r, err := st.ask(ctx, &question{Search: search})
		if err != nil {
			return err
		}
		found := slices.DeleteFunc(r.Search.Purge.Messages, func(at uint64) bool { return visited[at] })
		for _, at := range found {
			visited[at] = true
		}
		for len(found) > 0 {
			page, err := st.export(ctx, mqttstate.ExportQuestion{Messages: found}, visit)
			if err != nil {
				return err
			}
			found = found[len(page.Messages):]
		}
		search = r.Search.Next
	}
	return nil
}
