package server

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

func (f *fake) AddRoom(context.Context, wire.Topic, *admin.GroupSettings) error { return nil }

func (f *fake) SetRoom(ctx context.Context, group wire.Topic, change admin.GroupChange) error {
	return f.called(ctx, "SetRoom", group, change)
}

func (f *fake) AddStoredGroups(ctx context.Context, q admin.GroupQuery, _ *admin.GroupPage) error {
	return f.called(ctx, "AddStoredGroups", q)
}

func (f *fake) DeleteGroup(ctx context.Context, group wire.Topic) error {
	return f.called(ctx, "DeleteGroup", group)
}
