package stored

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/ledger"
	"imroute/node/internal/message"
)

// This file has what operators do to single sessions and retained messages.

// Sessions returns a page of a tenant's persistent sessions.
func (st *Store) Sessions(ctx context.Context, q ledger.ListQuestion) ([]ledger.Listed, error) {
	if !st.used() {
		return nil, nil
	}
	r, err := st.ask(ctx, &question{List: &q})
	if err != nil {
		return nil, err
	}
	return r.List, nil
}

// DeleteSession deletes the persistent session of a client without its will, and ends its connection.
// It reports whether there was one.
func (st *Store) DeleteSession(ctx context.Context, client wire.ClientID) (bool, error) {
	h, err := st.Head(ctx, client)
	if err != nil || !h.Persistent {
		return false, err
	}
	_, err = st.do(ctx, client, &ledger.Command{Discard: &ledger.Discard{Exact: true}})
	return err == nil, err
}

// AllRetained is Retained for an operator, who may read everything. A page looks at limit topics at most.
func (st *Store) AllRetained(ctx context.Context, tenant, filter, after string, limit int) (Page, error) {
	if !st.used() {
		return Page{}, nil
	}
	r, err := st.ask(ctx, &question{Retained: &ledger.RetainedQuestion{Tenant: tenant, Filter: filter, After: []byte(after), Limit: limit}})
	if err != nil {
		return Page{}, err
	}
	page := Page{Next: string(r.Retained.Next), At: r.Retained.At}
	for i := range r.Retained.Messages {
		m, err := r.Retained.Messages[i].Decode()
		if err != nil {
			return Page{}, wire.ErrorOf(err, wire.Unavailable)
		}
		if m != nil {
			page.Messages = append(page.Messages, m)
		}
	}
	return page, nil
}

// DeleteRetained deletes the retained message of a topic, and reports whether there was one.
// Subscribers get nothing.
func (st *Store) DeleteRetained(ctx context.Context, tenant, topic string) (bool, error) {
	page, err := st.AllRetained(ctx, tenant, topic, "", 1)
	if err != nil || len(page.Messages) == 0 {
		return false, err
	}
	_, err = await(ctx, func(answered done) {
		q := Publication{Tenant: tenant, Message: &message.Message{Topic: topic, Retain: true}}
		st.Publish(new(Publisher), q, func(_ Published, why *wire.Error) { answered(ledger.Answer{}, why) })
	})
	return err == nil, err
}
