package persist

import (
	"context"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// This file has what operators do to sessions and retained messages.

// Sessions returns a page of a tenant's persistent sessions.
func (st *Store) Sessions(ctx context.Context, q mqttstate.ListQuestion) ([]mqttstate.Listed, error) {
	if !st.cfg.Coordinator.Stores() {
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
	discard := &mqttstate.Discard{Exact: true, Number: h.Number}
	_, err = st.do(ctx, client, &mqttstate.Command{Discard: discard})
	return err == nil, err
}

// AllRetained is Retained for an operator, who may read everything. A page looks at limit topics at most.
func (st *Store) AllRetained(ctx context.Context, tenant, filter, after string, limit int) (Page, error) {
	if !st.cfg.Coordinator.Stores() {
		return Page{}, nil
	}
	r, err := st.ask(ctx, &question{Retained: &mqttstate.RetainedQuestion{Tenant: tenant, Filter: filter, After: []byte(after), Limit: limit}})
	if err != nil {
		return Page{}, err
	}
	page := Page{Next: string(r.Retained.Next), At: r.Retained.At}
	for i := range r.Retained.Messages {
		m, err := mqttstate.MessageOf(&r.Retained.Messages[i], st.corrections())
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
	deleted, err := st.DeleteRetainedMatching(ctx, tenant, topic)
	return deleted > 0, err
}

// DeleteRetainedMatching deletes the retained messages that match a filter, and returns their number, also after an
// error. Subscribers get nothing.
func (st *Store) DeleteRetainedMatching(ctx context.Context, tenant, filter string) (deleted int, err error) {
	for after := ""; ; {
		page, err := st.AllRetained(ctx, tenant, filter, after, 0)
		if err == nil {
			err = st.unretain(ctx, tenant, page.Messages)
		}
		if err != nil {
			return deleted, err
		}
		deleted, after = deleted+len(page.Messages), page.Next
		if after == "" {
			return deleted, nil
		}
	}
}

// unretain deletes retained messages as their senders would, because the MQTT state applies the rules of groups
// to every publish. The message of a sender who may no longer publish is purged, so it also leaves the queues.
func (st *Store) unretain(ctx context.Context, tenant string, all []*mqttmsg.Message) error {
	var mu sync.Mutex
	var barred mqttstate.Purge
	failures := make(chan *wire.Error, len(all))
	for _, m := range all {
		q := Publication{Tenant: tenant, Message: &mqttmsg.Message{Topic: m.Topic, From: m.From, Retain: true}}
		st.Publish(new(Publisher), q, func(_ Published, why *wire.Error) {
			if why != nil && why.Code == wire.Forbidden {
				mu.Lock()
				barred.AddRetained(mqttstate.Topic{Tenant: tenant, Name: m.Topic}, m.At)
				mu.Unlock()
				why = nil
			}
			failures <- why
		})
	}
	for range all {
		select {
		case why := <-failures:
			if why != nil {
				return why
			}
		case <-ctx.Done():
			return errNoAnswer
		}
	}
	if len(barred.Messages) == 0 {
		return nil
	}
	_, err := st.do(ctx, wire.ClientID{Tenant: tenant}, &mqttstate.Command{Purge: &barred})
	return err
}
