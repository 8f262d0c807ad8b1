package embedded

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Record implements store.Storage. A copy is lost and backed up together with the routing table, so it
// needs no record of that.
func (*member) Record([]store.Attribute) error { return nil }

// GroupsBegunSince implements store.Storage. A restored copy has nothing that is newer than its backup.
func (*member) GroupsBegunSince(context.Context, time.Time) ([]wire.Topic, error) { return nil, nil }
