package server

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

func (f *fake) SetPreferences(ctx context.Context, of admin.ConversationRef, change admin.PreferenceChange) error {
	return f.called(ctx, "SetPreferences", of, change)
}

var someUnread = admin.UnreadCount{User: "bob", Unread: 3}

func (f *fake) Unread(ctx context.Context, user wire.ClientID) (admin.UnreadCount, error) {
	return someUnread, f.called(ctx, "Unread", user)
}

func (f *fake) AddLastSeen(context.Context, []admin.Presence) {}

var anImport = admin.ImportRequest{Messages: []admin.ImportedMessage{
	{Key: "1", From: "ann", Kind: wire.ToUser, To: "bob", Time: time.Unix(1e9, 0), Payload: new("hi")},
}}

var someImported = admin.ImportResult{Messages: []admin.ImportedAs{{Seq: 7}}}

func (f *fake) Import(ctx context.Context, tenant string, messages []api.Imported) (admin.ImportResult, error) {
	return someImported, f.called(ctx, "Import", tenant, len(messages))
}
