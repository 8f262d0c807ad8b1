package client

import (
	"context"

	"imroute/mesh/wire"
)

// MessageState is the state of a stored message.
type MessageState string

// The values of MessageState.
const (
	MessageWaiting   MessageState = wire.MessageWaiting   // the recipient has not finished it
	MessageDone      MessageState = wire.MessageDone      // the recipient has handled it, or marked it as read
	MessageFailed    MessageState = wire.MessageFailed    // it was set aside or discarded: see hold.Sync
	MessageExpired   MessageState = wire.MessageExpired   // it was older than hold.Sync.MaxAge, and was skipped
	MessageCancelled MessageState = wire.MessageCancelled // it was cancelled or recalled
)

// MessageStatus describes a stored message for its sender.
type MessageStatus struct {
	State    MessageState
	Seq      uint64 // its number in the conversation
	Attempts int    // that an id with a kind or hold.Sync has started, while the message waits or has failed
	Error    string // of the last attempt, if that has failed
}

// MessageStatus returns the status of the message that this client id has stored for a recipient with KeepOnce(key).
// The error has the code wire.Gone if that message was never stored, or has been deleted. A job that is no chat
// message has its status for 24 hours after its end.
func (c *Client) MessageStatus(ctx context.Context, to, key string) (MessageStatus, error) {
	result, err := c.askAbout(ctx, wire.Frame{Type: wire.TypeStatus, To: to}, key)
	if err != nil {
		return MessageStatus{}, err
	}
	return MessageStatus{State: MessageState(result.Claim), Seq: result.Seq, Attempts: int(result.Count), Error: result.Text}, nil
}

// CancelMessage recalls such a message on the condition that its recipient has not started to handle it. If it returns
// nil and the recipient is an id with a kind or hold.Sync, no handler has received the message or ever will. For any other
// recipient, the cluster knows only that the recipient has not marked the message as read.
//
// The error has the code wire.Refused if the recipient has started, and otherwise as for MessageStatus. CancelMessage may
// be retried.
func (c *Client) CancelMessage(ctx context.Context, to, key string) error {
	_, err := c.askAbout(ctx, wire.Frame{Type: wire.TypeStatus, To: to, End: 1}, key)
	return err
}

func (c *Client) askAbout(ctx context.Context, f wire.Frame, key string) (*wire.Frame, error) {
	if key == "" {
		return nil, wire.Errorf(wire.BadRequest, "the key is empty: give the one of KeepOnce")
	}
	f.Instance = keyNumber(key)
	var got page
	err := c.ask(ctx, f, &got)
	return got.result, err
}
