package coordinator

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
	"imroute/raftfsm/raftgroup"
)

// ReplaceWriter is store.Store.ReplaceLeader for the Raft group of the store, if it has its own.
func (k *Coordinator) ReplaceWriter(ctx context.Context, gone wire.NodeID) {
	if group := k.driver.Election(); group != nil && group != k.cfg.Routing {
		group.ReplaceLeader(ctx, gone)
	}
}

// WhileWriter returns a context that ends once a node other than writer is known to write.
func (k *Coordinator) WhileWriter(ctx context.Context, writer wire.NodeID) (context.Context, context.CancelFunc) {
	return k.writerConn.WhileWriter(ctx, writer)
}

// callWriter is callHistory for the node that this one takes for the writer.
func (k *Coordinator) callWriter(ctx context.Context, writer wire.NodeID, query, reply any) error {
	ctx, cancel := k.WhileWriter(ctx, writer)
	defer cancel()
	return k.callHistory(ctx, writer, query, reply)
}

// followElections reports each new writer to writerConn, until the node ends.
func (k *Coordinator) followElections() {
	var followed *raftgroup.Store
	for running := true; running; running = clock.Tick(k.ctx, store.Tick) {
		if group := k.driver.Election(); group != nil && group != followed { // a replaced copy has a new one
			k.followGroup(group)
			followed = group
		}
	}
}

// followGroup returns when the group is closed or the node ends.
func (k *Coordinator) followGroup(group *raftgroup.Store) {
	var seen raftgroup.Leadership
	for {
		var err error
		if seen, err = group.WaitLeadership(k.ctx, seen); err != nil {
			return
		}
		if seen.Leader != 0 {
			k.writerConn.Elected(seen.Leader)
		}
		if seen.Leading {
			k.announceElection(group)
		}
	}
}

// announceElection tells the nodes without a copy that this one writes. Raft tells the others.
func (k *Coordinator) announceElection(group *raftgroup.Store) {
	copies, _, _ := group.Members() // none after an error
	for _, node := range k.cfg.Table.Nodes() {
		hasCopy := slices.ContainsFunc(copies, func(m raftgroup.Member) bool { return m.ID == node.ID })
		if hasCopy || !k.cfg.Mesh.Connected(node.ID) {
			continue
		}
		k.group.Go(func() {
			ctx, cancel := context.WithTimeout(k.ctx, writerconn.Silence)
			defer cancel()
			_, _ = k.cfg.Mesh.Call(ctx, node.ID, wire.CallElected, nil) // it only saves time
		})
	}
}

func (k *Coordinator) handleElected(_ context.Context, from wire.NodeID, _ []byte) ([]byte, error) {
	k.writerConn.Elected(from)
	return nil, nil
}
