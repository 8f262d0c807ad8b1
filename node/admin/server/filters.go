package server

import (
	"context"

	"imroute/node/admin"
)

// filterBackend is a Backend that knows filters.
type filterBackend interface {
	Filters(ctx context.Context, q admin.GroupQuery) (admin.FilterPage, error)
}

// filters has an empty list for a Backend that knows none.
func filters(b Backend, ctx context.Context, q admin.GroupQuery) (admin.FilterPage, error) {
	if knows, ok := b.(filterBackend); ok {
		return knows.Filters(ctx, q)
	}
	return admin.FilterPage{}, nil
}
