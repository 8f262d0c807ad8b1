package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
)

type appliedCall struct {
	Index uint64 `cbor:"1,keyasint"`
}

// appliedWait limits how long a node holds a query of Everywhere, which then asks again.
const appliedWait = 500 * time.Millisecond

// Everywhere returns once no node serves clients from a table that lacks an entry: each node has
// applied it, or has lost its lease.
func (s *Service) Everywhere(ctx context.Context, index uint64) error {
	if err := s.Table.WaitApplied(ctx, index); err != nil {
		return unconfirmed(s.Name)
	}
	silent := allnodes.Await(ctx, s.Table, func(ctx context.Context, node wire.NodeID) error {
		if node == s.Self {
			return nil
		}
		return s.ask(ctx, node, wire.CallApplied, appliedCall{index}, &nothing{})
	})
	if len(silent) > 0 {
		return unconfirmed(silent[0].Node.Name)
	}
	return nil
}

func unconfirmed(node string) error {
	return wire.Errorf(wire.Timeout, "the cluster has the change, but node %s has not confirmed it yet: retry the call", node)
}

func (s *Service) applied(ctx context.Context, _ wire.NodeID, q *appliedCall) (*nothing, error) {
	ctx, cancel := context.WithTimeout(ctx, appliedWait)
	defer cancel()
	return &nothing{}, s.Table.WaitApplied(ctx, q.Index)
}
