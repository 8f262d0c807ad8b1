// Package migration is what the operator's command in package ops needs of package keep to bring
// stored conversations to a new format.
package migration

import "context"

// Store is the cluster's stored conversations, wherever they are.
type Store interface {
	// Check returns why the store could not follow a higher feature level. It changes nothing.
	Check(ctx context.Context) error
	// Await returns when the store has the format of the agreed level, or with what prevents that.
	Await(ctx context.Context) error
	// Obstacle returns why this node, as the writer, has failed to migrate, or nil.
	Obstacle() error
}

// StoreOf returns the store of a *keep.Keeper. Package keep sets it, because its own exported names
// are frozen.
var StoreOf func(keeper any) Store
