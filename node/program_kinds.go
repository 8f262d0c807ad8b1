package node

import (
	"context"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/hold"
	"imroute/node/internal/routing/ondemand"
	"imroute/raftfsm"
)

var _ hold.Instance = (*Node)(nil)

// Declare starts ids of a kind on demand: see hold.Instance.
func (n *Node) Declare(ctx context.Context, k Kind) error { return n.program.Declare(ctx, k) }

// Kinds describes the kinds that this instance has declared, by their patterns. Metrics has the same values.
func (n *Node) Kinds() map[string]hold.KindStats { return n.program.Kinds() }

// Unfinished returns the ids that this instance held when StepDown, Leave or Close began, and whose
// Handler.Finish has not returned in time. Call it after Close.
func (n *Node) Unfinished() []string { return n.program.Unfinished() }

func (n *Node) newStarter() *ondemand.Starter {
	return ondemand.New(n.ctx, ondemand.Config{
		Devices: n.fsm.Devices,
		Dial: func(ctx context.Context, at raftfsm.Route) (net.Conn, error) {
			req, err := wire.Marshal(hold.Opening{To: at.Client, Epoch: at.Epoch})
			if err != nil {
				return nil, err
			}
			if at.Node != n.id {
				return n.mesh.OpenOwnStream(ctx, at.Node, req)
			}
			return n.program.DialAt(ctx, at.Node, req)
		},
	})
}

// startID is hold.Config.Start.
func (n *Node) startID(ctx context.Context, id string) error {
	if _, why := n.starter.Start(ctx, wire.ClientID{ID: id}, nil); why != nil {
		return why
	}
	return nil
}

// declareWait limits each step of declared. A node that misses it learns of the kind with its table.
const declareWait = 3 * time.Second

// declared is hold.Config.Declared.
func (n *Node) declared(ctx context.Context, prefix string, rebalance bool) {
	spreading, cancel := context.WithTimeout(ctx, declareWait)
	defer cancel()
	if n.refresh(spreading) == nil {
		_ = n.ops.Everywhere(spreading, n.fsm.Applied())
	}
	if rebalance {
		ctx, cancel := context.WithTimeout(ctx, declareWait)
		defer cancel()
		n.starter.Rebalance(ctx, prefix)
	}
}
