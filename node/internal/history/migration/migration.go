// Package migration is what other parts need of package keep when stored conversations move: to a new
// format, or back from a backup.
package migration

import (
	"context"
	"time"
)

// Store is the cluster's stored conversations, wherever they are.
type Store interface {
	// Check returns why the store could not follow a higher feature level. It changes nothing.
	Check(ctx context.Context) error
	// Await returns when the store has the format of the agreed level, or with what prevents that.
	Await(ctx context.Context) error
	// Obstacle returns why this node, as the writer, has failed to migrate, or nil.
	Obstacle() error
	// Restored returns when the store was last restored or recovered, or the zero time. Only the
	// writer is sure to know. It must not be called while the ledger is being read.
	Restored() time.Time
}

// StoreOf returns the store of a *keep.Keeper. Package keep sets it, because its own exported names
// are frozen.
var StoreOf func(keeper any) Store
