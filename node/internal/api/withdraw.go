package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/routing/purge"
)

// withdrawUser deletes what a user has published with MQTT. It returns once no node has a message of
// the user waiting for a client.
func (s *Service) withdrawUser(ctx context.Context, user wire.ClientID) error {
	if err := s.Stored.Purge(ctx, user); err != nil {
		return err
	}
	if silent := s.withdraw(ctx, purge.Notice{Tenant: user.Tenant, User: user.ID}); len(silent) > 0 {
		return unconfirmed(silent[0].Node.Name)
	}
	return nil
}

// recallWait is how long a recall waits for the nodes. It does not fail for a silent one, which hears
// of it from the writer.
const recallWait = 500 * time.Millisecond

func (s *Service) withdrawRecalled(ctx context.Context, n purge.Notice) {
	ctx, cancel := context.WithTimeout(ctx, recallWait)
	defer cancel()
	s.withdraw(ctx, n)
}

func (s *Service) withdraw(ctx context.Context, n purge.Notice) []allnodes.Silent {
	return allnodes.Await(ctx, s.Table, func(ctx context.Context, node wire.NodeID) error {
		return s.ask(ctx, node, wire.CallRemoved, n, &nothing{})
	})
}
