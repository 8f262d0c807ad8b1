package api

import (
	"context"

	"imroute/node/admin"
)

// GiveUp lets the nodes of this cluster join another one with its name and secret. It needs no quorum.
func (s *Service) GiveUp(ctx context.Context) (admin.ClusterChoice, error) {
	missed, err := s.Member.GiveUp(ctx)
	return admin.ClusterChoice{Missed: missed}, err
}

// Resume lets a cluster serve again that has stopped without giving way.
func (s *Service) Resume(ctx context.Context) (admin.ClusterChoice, error) {
	missed, err := s.Member.Resume(ctx)
	return admin.ClusterChoice{Missed: missed}, err
}
