package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
)

// OpsChanges are the changes of package api that take effect in the order of their caller.
type OpsChanges interface {
	// Ban returns once every login of the client is refused, and waits a moment for the end of its
	// sessions. ttl 0 means until Unban.
	Ban(ctx context.Context, client wire.ClientID, ttl time.Duration, reason string) (admin.Ban, error)
	Unban(ctx context.Context, client wire.ClientID) error
	SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error
	// SetMember makes a user a persistent member of a group, or ends that.
	SetMember(ctx context.Context, group wire.Topic, user string, member bool) error
	// ForgetUser deletes what is stored of a user. A repeated call finds what is left.
	ForgetUser(ctx context.Context, user wire.ClientID) (admin.UserForgotten, error)
	// SetGroup and the methods below return once the change holds on all nodes.
	SetGroup(ctx context.Context, group wire.Topic, change admin.GroupChange) (admin.GroupSettings, error)
	SetMuted(ctx context.Context, group wire.Topic, user string, muted bool) error
	SetWriter(ctx context.Context, group wire.Topic, user string, writer bool) error
	SetGroupDefault(ctx context.Context, tenant, access string) error
}

// Request has the calls that one request of the API can make. Its changes take effect in the order of their caller.
type Request interface {
	OpsChanges
	// SendMessage waits for the outcome, at most m.Timeout. An outcome such as offline is a result. An
	// error means that the message was never tried. It keeps m.Payload.
	SendMessage(ctx context.Context, m Message, open bool, terms *wire.Terms) (admin.SendResult, error)
	Edit(ctx context.Context, of admin.ConversationRef, seq uint64, payload []byte) error
	EditIf(ctx context.Context, of admin.ConversationRef, seq, version uint64, payload []byte) error
	Append(ctx context.Context, of admin.ConversationRef, seq uint64, p admin.Piece) error
	Stop(ctx context.Context, of admin.ConversationRef, seq uint64) error
	SetData(ctx context.Context, of admin.ConversationRef, seq uint64, data admin.JSON, author string) error
	SetReaction(ctx context.Context, of admin.ConversationRef, seq uint64, key string, set bool) error
	SetPreferences(ctx context.Context, of admin.ConversationRef, change admin.PreferenceChange) error
	SetRoom(ctx context.Context, group wire.Topic, change admin.GroupChange) error
	DeleteGroup(ctx context.Context, group wire.Topic) error
	Cursor(ctx context.Context, name wire.ClientID) (admin.FeedCursor, error)
	SetCursor(ctx context.Context, name wire.ClientID, position *uint64) error
	ExportUser(ctx context.Context, user wire.ClientID, emit Emit) error
}

// For returns the calls of a request whose changes have the order of call, which may be nil.
func (a Calls) For(call *idempotency.Call) Request {
	a.call = call
	return struct {
		OpsChanges
		*Calls
	}{a.Ops.Changes(call), &a}
}
