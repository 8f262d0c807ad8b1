package api

import (
	"context"

	"imroute/node/admin"
)

// Changes returns a page of the feed of stored changes. It does not wait for one.
func (o *Ops) Changes(ctx context.Context, q admin.ChangeQuery) (admin.ChangePage, error) {
	if err := o.caughtUp(); err != nil {
		return admin.ChangePage{}, err
	}
	return o.Coordinator.Changes(ctx, q)
}
