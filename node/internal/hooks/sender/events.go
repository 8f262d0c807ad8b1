// Package sender tells a back end over HTTP what happens to clients: connected, disconnected,
// undeliverable, kept. On request it also posts every stored change, and MQTT messages.
//
// Promised:
//   - Kept events survive the end of a node: see package coordinator.
//   - Change events survive it, too. They arrive in order, and none is dropped.
//   - So do Publish events, as far as their queue in the store has space.
//   - The events of one client from one Sender arrive in order.
//   - A queued event is sent until the back end answers 2xx, as long as the process lives. It may
//     therefore arrive twice, with the same ID.
//   - An event that the back end refuses, or fails for while it accepts others, is dropped alone. It
//     delays only the later events of its client.
//   - Events that do not fit the bounded queue are dropped and counted.
//
// Not promised: order among nodes, which Epoch restores, and the events of a process that is
// killed.
//
// Asker works in the other direction: it asks the back end what a client may do and who its friends
// are.
package sender

import (
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/webhook"
)

var (
	usualKinds = []string{webhook.Connected, webhook.Disconnected, webhook.Undeliverable, webhook.Kept}
	kinds      = []string{webhook.Connected, webhook.Disconnected, webhook.Undeliverable, webhook.Kept, webhook.Change, webhook.Publish}
)

// Session makes an event of a session.
func Session(kind, node string, client wire.ClientID, epoch wire.Epoch, reason string) webhook.Event {
	return webhook.Event{
		ID: fmt.Sprintf("%s-%d", kind, uint64(epoch)), Event: kind, Time: time.Now().UTC(), Node: node,
		Client: client.ID, Tenant: client.Tenant, Epoch: epoch, Reason: reason,
	}
}

// Message makes the event of a message that was not delivered.
func Message(node string, to wire.ClientID, from string, id wire.MessageID, result wire.Code) webhook.Event {
	return webhook.Event{
		ID: fmt.Sprintf("%s-%s-%016x", webhook.Undeliverable, id, to.Hash()), Event: webhook.Undeliverable, Time: time.Now().UTC(), Node: node,
		Client: to.ID, Tenant: to.Tenant, Reason: result.String(), From: from, Message: id.String(),
	}
}

// body is what is posted.
type body struct {
	Events []webhook.Event `json:"events"`
}
