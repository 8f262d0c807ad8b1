package node

import (
	"context"

	"imroute/node/client"
)

// MessageStatus reports whether the message that any instance has sent to an id with client.KeepOnce(key) is waiting,
// is done or has failed. The error has the code wire.Gone if that message was never stored, or has been deleted.
func (n *Node) MessageStatus(ctx context.Context, to, key string) (client.MessageStatus, error) {
	return n.program.MessageStatus(ctx, to, key)
}

// CancelMessage recalls such a message on the condition that the id has not started to handle it. Otherwise the error
// has the code wire.Refused. client.Client.CancelMessage has the details.
func (n *Node) CancelMessage(ctx context.Context, to, key string) error {
	return n.program.CancelMessage(ctx, to, key)
}
