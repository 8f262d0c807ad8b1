package faults

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node/internal/mqtt/packet"
)

// awaitServed waits until the persistent subscribers have a message that each publisher sent after since,
// and the wills that were due at the call. It returns the time from since until the last of them came.
// Every node that runs must then take a new client.
func (m *things) awaitServed(t testing.TB, since time.Duration) (took time.Duration) {
	t.Helper()
	called := m.w.c.history.now()
	m.w.c.Await(t, "the MQTT clients to be served", recoverWait, func(context.Context) (err error) {
		m.note(func(e *mqttEvidence, _ time.Duration) { took, err = e.served(since, called) })
		return err
	})
	newcomer := packet.Connect{Version: packet.V5, ClientID: "newcomer", CleanStart: true, SessionExpiry: 60}
	for _, n := range m.w.c.Nodes {
		if n.Running() {
			m.readRetained(t, n, newcomer, fixedTopic)
		}
	}
	return took
}

// judge ends the publishers and the mortals, and checks what the others have got. m may be nil.
func (m *things) judge(t testing.TB) (wrong []Violation, operations int) {
	t.Helper()
	if m == nil {
		return nil, 0
	}
	m.awaitServed(t, m.w.c.history.now())
	m.hushed.Store(true)
	var ended atomic.Bool
	m.w.wg.Go(func() {
		m.talkers.Wait()
		ended.Store(true)
	})
	// What has not come by then is a violation.
	_ = awaitErr(recoverWait, func(context.Context) (err error) {
		m.note(func(e *mqttEvidence, _ time.Duration) {
			e.Unanswered = !ended.Load()
			if e.Unanswered || len(e.missing()) > 0 {
				err = errors.New("messages are on their way")
			}
		})
		if err != nil {
			m.w.c.Wait(250 * time.Millisecond) // the check holds the lock that clients need for each message
		}
		return err
	})
	if m.w.o.values {
		m.awaitValues(t)
	}
	reader := packet.Connect{Version: packet.V5, ClientID: "reader", CleanStart: true}
	for _, n := range m.w.c.Nodes {
		if n.Running() {
			got := m.readRetained(t, n, reader, retainedTopic)
			m.note(func(e *mqttEvidence, _ time.Duration) { e.Retained[n.Name] = got })
		}
	}
	m.note(func(e *mqttEvidence, _ time.Duration) {
		wrong, operations = violations("mqtt", checkMQTT(e)), e.operations()
		wrong = append(wrong, violations("policy", checkClub(e.Club))...)
		t.Logf("MQTT: %d private groups", len(e.Club))
		t.Logf("MQTT: %d operations, among them %d wills and %d inboxes", operations, len(e.Wills), len(e.Inboxes))
	})
	return wrong, operations
}

// retainFixed publishes the one message of fixedTopic.
func (m *things) retainFixed(t testing.TB) {
	t.Helper()
	m.w.c.Await(t, "a retained message to be acknowledged", startWait, func(ctx context.Context) error {
		writer := &thing{hello: packet.Connect{Version: packet.V5, ClientID: "writer", CleanStart: true}}
		defer writer.drop()
		if _, err := writer.connect(ctx, m.w.c, m.w.c.Nodes[0]); err != nil {
			return err
		}
		stored := false
		writer.answered = func(_ *packet.Publish, reason packet.Reason) { stored = !reason.Failed() }
		writer.publish(packet.Publish{Topic: fixedTopic, Payload: []byte("0"), QoS: 1, Retain: true})
		return writer.serveUntil(ctx, &stored)
	})
}

// readRetained returns the retained message that a new client gets at a node.
func (m *things) readRetained(t testing.TB, n *Node, hello packet.Connect, topic string) (got int) {
	t.Helper()
	m.w.c.Await(t, "the retained message of "+topic+" at "+n.Name, recoverWait, func(ctx context.Context) error {
		reader, came := &thing{hello: hello}, false
		defer reader.drop()
		reader.deliver = func(p *packet.Publish) {
			got, _ = strconv.Atoi(string(p.Payload))
			came = true
		}
		if _, err := reader.connect(ctx, m.w.c, n); err != nil {
			return err
		}
		reader.subscribe(topic)
		return reader.serveUntil(ctx, &came)
	})
	return got
}
