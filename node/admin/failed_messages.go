package admin

import (
	"context"
	"net/http"
	"time"
)

// FailedMessage is a stored message that an id has set aside, or is still failing at.
type FailedMessage struct {
	Client string `json:"client"`    // the id that has failed
	At     uint64 `json:"at,string"` // names the message among those of the id
	State  string `json:"state"`     // set_aside, retrying or blocked
	// as the id sees it; absent for a job that is no chat message
	Conversation MessageRef `json:"conversation,omitzero"`
	Attempts     uint32     `json:"attempts"`
	Error        string     `json:"error"`                 // of the last attempt
	Time         time.Time  `json:"time,omitzero"`         // when it was set aside
	NextAttempt  time.Time  `json:"next_attempt,omitzero"` // of a message that is being retried
}

// The states of a FailedMessage.
const (
	FailedSetAside = "set_aside" // the id has gone on with its later messages
	FailedRetrying = "retrying"  // it will be tried again, and the id's later messages wait
	FailedBlocked  = "blocked"   // its holders have died again and again, so it and the later messages wait for an operator
)

// FailedMessages is a page of the messages that are set aside, and then of those that are still failing. Each part is sorted
// by id, with the oldest of an id first.
type FailedMessages struct {
	Messages []FailedMessage `json:"messages"`
	Next     string          `json:"next,omitempty"` // the cursor of the next page; absent: this is the last one
}

// FailedSelection names failed messages: those of one id, or of all ids with a prefix.
type FailedSelection struct {
	Tenant string  `json:"tenant,omitempty"`
	Client string  `json:"client,omitempty"`
	At     uint64  `json:"at,string,omitzero"` // with client: only this message
	Prefix *string `json:"prefix,omitzero"`    // in place of client; empty: all ids
}

// FailedCount reports what a retry or a discard has done.
type FailedCount struct {
	Count uint32 `json:"count"`
	// messages that cannot be retried, because they have been recalled or deleted; they stay until they are discarded
	Deleted uint32 `json:"deleted,omitempty"`
}

// FailedMessages lists a page of the failed messages. With an empty selection, it lists those of all ids.
func (c *Client) FailedMessages(ctx context.Context, of FailedSelection, cursor string, limit int) (FailedMessages, error) {
	return get[FailedMessages](ctx, c, "/v1/failed-messages",
		"tenant", of.Tenant, "client", of.Client, "prefix", of.Prefix, "cursor", cursor, "limit", limit)
}

// RetryFailed gives messages to their ids again. One that was set aside gets a new count of attempts, and one that is
// still failing need not wait for its next attempt. An API key without the scope admin reaches only those that are set aside.
func (c *Client) RetryFailed(ctx context.Context, of FailedSelection) (FailedCount, error) {
	return ask[FailedCount](ctx, c, call{method: http.MethodPost, path: "/v1/failed-messages/retry", in: of, long: true})
}

// DiscardFailed gives messages up. Their senders see them as failed, and chat messages stay in their conversations.
// An API key without the scope admin reaches only those that are set aside.
func (c *Client) DiscardFailed(ctx context.Context, of FailedSelection) (FailedCount, error) {
	return ask[FailedCount](ctx, c, call{method: http.MethodPost, path: "/v1/failed-messages/discard", in: of, long: true})
}

// KeyedMessage names a direct message that was stored over HTTP with a key. The fields are those of its SendRequest.
type KeyedMessage struct {
	Tenant string `json:"tenant,omitempty"`
	From   string `json:"from,omitempty"`
	To     string `json:"to"`
	Key    string `json:"key"`
}

// MessageStatus reports the outcome of a stored message.
type MessageStatus struct {
	State    string `json:"state"`              // waiting, done, failed, expired or cancelled
	Seq      uint64 `json:"seq,string"`         // its number in the conversation; 0 for a job that is no chat message
	Attempts uint32 `json:"attempts,omitempty"` // that its id has started, while the message waits or has failed
	Error    string `json:"error,omitempty"`    // of the last attempt, if that has failed
}

// MessageStatus reports the outcome of a stored message.
func (c *Client) MessageStatus(ctx context.Context, m KeyedMessage) (MessageStatus, error) {
	return get[MessageStatus](ctx, c, "/v1/messages/status", "tenant", m.Tenant, "from", m.From, "to", m.To, "key", m.Key)
}

// CancelMessage recalls a stored message on the condition that its recipient has not started to handle it.
func (c *Client) CancelMessage(ctx context.Context, m KeyedMessage) (MessageStatus, error) {
	return post[MessageStatus](ctx, c, "/v1/messages/cancel", m)
}
