package api

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/idempotency"
	"imroute/raftfsm"
)

// Blocks between users. Clients ask for them too, so errors are those of package wire.

func (s *Service) SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error {
	if name, own := OwnNameOf(other); blocked && own {
		return wire.Errorf(wire.BadRequest, "%q cannot be blocked: %s", other, name.Purpose)
	}
	cmd := &raftfsm.Command{Kind: raftfsm.KindUnblock, Blocks: []raftfsm.BlockList{{User: user, Blocked: []string{other}}}}
	if blocked {
		cmd.Kind = raftfsm.KindBlock
	}
	cmd.Stamp = idempotency.Of(ctx).Stamp()
	return s.changeBlocks(ctx, cmd)
}

func (s *Service) changeBlocks(ctx context.Context, cmd *raftfsm.Command) error {
	if err := s.Table.Check(cmd); err != nil {
		return wire.Errorf(wire.BadRequest, "%v", err)
	}
	r, err := s.proposeForCaller(ctx, cmd)
	if err != nil {
		return wire.Errorf(wire.Timeout, "the change may have taken effect, and may be retried: %v", err)
	}
	if err := r.Err(); err != nil {
		return err
	}
	return s.Everywhere(ctx, r.Index)
}

// Blocked returns the users whom a user blocks, sorted. The answer is linearizable.
func (s *Service) Blocked(ctx context.Context, user wire.ClientID) ([]string, error) {
	if err := s.Quorum.Refresh(ctx); err != nil {
		return nil, wire.Errorf(wire.Unavailable, "without a quorum the cluster cannot determine who is blocked")
	}
	return slices.Clone(s.Table.Blocked(user)), nil
}
