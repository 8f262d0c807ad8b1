package api

import (
	"context"

	"imroute/node/admin"
)

// Changes returns a page of the feed of stored changes. It does not wait for one.
// The page includes everything that was stored before the call.
func (s *Service) Changes(ctx context.Context, q admin.ChangeQuery) (admin.ChangePage, error) {
	if err := s.caughtUp(); err != nil {
		return admin.ChangePage{}, err
	}
	return s.Coordinator.Changes(ctx, q)
}
