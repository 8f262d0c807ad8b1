package api

import (
	"context"

	"imroute/node/admin"
)

// PrepareGiveUp stops durable changes until GiveUp or Resume.
func (s *Service) PrepareGiveUp(ctx context.Context) (admin.GiveUpOffer, error) {
	id, err := s.Member.PrepareGiveUp(ctx)
	return admin.GiveUpOffer{ID: id}, err
}

// GiveUp lets the nodes of this cluster join another one with its name and secret. It needs no quorum.
func (s *Service) GiveUp(ctx context.Context, prepared admin.GiveUpOffer) (admin.ClusterChoice, error) {
	missed, err := s.Member.GiveUp(ctx, prepared.ID)
	return admin.ClusterChoice{Missed: missed}, err
}

// Resume lets a cluster serve again that has stopped without giving way.
func (s *Service) Resume(ctx context.Context) (admin.ClusterChoice, error) {
	missed, err := s.Member.Resume(ctx)
	return admin.ClusterChoice{Missed: missed}, err
}
