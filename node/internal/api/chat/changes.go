package chat

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/order"
)

// OlderChanges are the changes of package ops that take effect in the order of their caller.
type OlderChanges interface {
	Ban(ctx context.Context, client wire.ClientID, ttl time.Duration, reason string) (admin.Ban, error)
	Unban(ctx context.Context, client wire.ClientID) error
	SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error
	SetMember(ctx context.Context, group wire.Topic, user string, member bool) error
	ForgetUser(ctx context.Context, user wire.ClientID) (admin.UserForgotten, error)
	SetGroup(ctx context.Context, group wire.Topic, change admin.GroupChange) (admin.GroupSettings, error)
	SetMuted(ctx context.Context, group wire.Topic, user string, muted bool) error
	SetWriter(ctx context.Context, group wire.Topic, user string, writer bool) error
	SetGroupDefault(ctx context.Context, tenant, access string) error
}

// Changes are all such changes that a program's own server.Backend can offer too.
type Changes interface {
	OlderChanges
	Edit(ctx context.Context, of admin.ConversationRef, seq uint64, payload []byte) error
	Append(ctx context.Context, of admin.ConversationRef, seq uint64, p admin.Piece) error
	SetReaction(ctx context.Context, of admin.ConversationRef, seq uint64, key string, set bool) error
	SetPreferences(ctx context.Context, of admin.ConversationRef, change admin.PreferenceChange) error
	SetRoom(ctx context.Context, group wire.Topic, change admin.GroupChange) error
	DeleteGroup(ctx context.Context, group wire.Topic) error
}

// For returns the calls of one request, whose changes take effect in the order of call. call may be nil.
func (a Calls) For(call *order.Call) *Calls {
	a.call = call
	return &a
}

// AllChanges returns the changes of a, together with the older ones in the same order.
func AllChanges(a *Calls) Changes {
	return struct {
		OlderChanges
		*Calls
	}{a.Ops.Changes(a.call), a}
}
