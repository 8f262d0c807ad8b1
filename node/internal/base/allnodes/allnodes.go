// Package allnodes asks several nodes at the same time. [Each] and [Call] ask once, and leave the time limit and the
// failures to the caller. [Await] repeats its request until a change of the routing table is in force on all nodes.
package allnodes

import (
	"context"
	"sync"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// Each runs ask for all nodes at the same time, and returns when every call has. i is the node's index, under
// which ask may store a result without a lock.
func Each[Node any](nodes []Node, ask func(i int, node Node)) {
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() { ask(i, node) })
	}
	asking.Wait()
}

// Caller makes one call to a node, which may be this one, and decodes the answer. quorum.Client.Ask is one.
type Caller func(ctx context.Context, to wire.NodeID, kind wire.CallKind, request, reply any) error

// Call sends one request to all nodes, and returns their replies in the same order. A reply is zero where errs has an error.
func Call[R any](ctx context.Context, call Caller, nodes []raftfsm.Node, kind wire.CallKind, request any) (replies []R, errs []error) {
	replies, errs = make([]R, len(nodes)), make([]error, len(nodes))
	Each(nodes, func(i int, node raftfsm.Node) {
		var r R
		if errs[i] = call(ctx, node.ID, kind, request, &r); errs[i] == nil {
			replies[i] = r
		}
	})
	return replies, errs
}
