package main

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// member is a subscriber of the group's subject.
type member struct {
	received atomic.Int64
	wakeAt   atomic.Int64  // the sender waits for that many messages
	room     chan struct{} // capacity 1
}

// group spreads the members over all servers. Its sender paces itself like that of "imctl bench
// group": when a member's window is full, it waits until half of that window is free.
func (r *run) group() error {
	subject := fresh()
	sender, err := r.clients.connect(0)
	if err != nil {
		return err
	}
	members := make([]member, r.members)
	for i := range members {
		if err := r.join(&members[i], subject, i%serverCount); err != nil {
			return err
		}
	}
	for server := range serverCount { // a route passes subscriptions on in order
		if err := r.reach(sender, server); err != nil {
			return err
		}
	}
	payload, window, sent := make([]byte, r.size), int64(r.window), int64(0)
	r.flatOut(func(ctx context.Context) error {
		for i := range members {
			if m := &members[i]; sent-m.received.Load() >= window {
				m.await(ctx, sent-window/2)
			}
		}
		sent++
		return sender.Publish(subject, r.stamp(payload))
	})
	return nil
}

func (r *run) join(m *member, subject string, server int) error {
	conn, err := r.clients.connect(server)
	if err != nil {
		return err
	}
	m.room = make(chan struct{}, 1)
	tally := r.newTally()
	_, err = conn.Subscribe(subject, func(msg *nats.Msg) {
		r.count(tally, sentAt(msg))
		if m.received.Add(1) == m.wakeAt.Load() {
			select {
			case m.room <- struct{}{}:
			default:
			}
		}
	})
	if err != nil {
		return err
	}
	return conn.Flush()
}

// await returns when m has received that many messages, or ctx has ended.
func (m *member) await(ctx context.Context, messages int64) {
	m.wakeAt.Store(messages)
	for m.received.Load() < messages && ctx.Err() == nil {
		select {
		case <-m.room:
		case <-ctx.Done():
		}
	}
}

// reach returns when a new subscription at the server gets the messages of sender.
func (r *run) reach(sender *nats.Conn, server int) error {
	conn, err := r.clients.connect(server)
	if err != nil {
		return err
	}
	subject := nats.NewInbox()
	_, err = conn.Subscribe(subject, func(m *nats.Msg) { _ = m.Respond(nil) }) // the sender notices a missing answer
	if err != nil {
		return err
	}
	return eventually(func() error {
		_, err := sender.Request(subject, nil, time.Second)
		return err
	})
}
