package ops

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/raftfsm"
)

type appliedCall struct {
	Index uint64 `cbor:"1,keyasint"`
}

// appliedWait limits one question of Everywhere. Between two, it looks whether the node is down.
const appliedWait = 500 * time.Millisecond

// Everywhere returns once no node serves clients from a table that lacks an entry: each node has
// applied it, or has lost its lease. It needs raftfsm.RevisionFeatureLevel.
func (o *Ops) Everywhere(ctx context.Context, index uint64) error {
	if err := o.Table.WaitApplied(ctx, index); err != nil {
		return unconfirmed(o.Name)
	}
	var all errgroup.Group
	for _, node := range o.upNodes() { // later incarnations begin with a later entry
		if node.ID != o.Self {
			all.Go(func() error { return o.awaitApplied(ctx, node, index) })
		}
	}
	return all.Wait()
}

func (o *Ops) awaitApplied(ctx context.Context, node raftfsm.Node, index uint64) error {
	for {
		try, cancel := context.WithTimeout(ctx, appliedWait)
		err := o.ask(try, node.ID, wire.CallApplied, appliedCall{index}, &nothing{})
		cancel()
		if inc, live := o.Table.Incarnation(node.ID); err == nil || !live || inc != node.Incarnation {
			return nil
		}
		if !clock.Sleep(ctx, poll) {
			return unconfirmed(node.Name)
		}
	}
}

func unconfirmed(node string) error {
	return wire.Errorf(wire.Timeout, "the cluster has the change, but node %s has not confirmed it yet: repeat the call", node)
}

func (o *Ops) applied(ctx context.Context, _ wire.NodeID, q *appliedCall) (*nothing, error) {
	ctx, cancel := context.WithTimeout(ctx, appliedWait)
	defer cancel()
	return &nothing{}, o.Table.WaitApplied(ctx, q.Index)
}
