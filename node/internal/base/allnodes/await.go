package allnodes

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// Table is this node's copy of the routing table. *raftfsm.FSM implements it.
type Table interface {
	Nodes() []raftfsm.Node
	WaitIncarnationEnd(ctx context.Context, id wire.NodeID, inc wire.Incarnation) error
}

// Ask returns nil if a node, which may be this one, confirms the change. It must be safe to repeat.
type Ask func(ctx context.Context, node wire.NodeID) error

// Silent is a node that has not confirmed the change.
type Silent struct {
	Node raftfsm.Node
	Err  error // of the last attempt
}

const askAgain = 50 * time.Millisecond

// timeouts limit the attempts, because a call to a process that is gone stays open until its
// connection ends. They grow, because a confirmation may take long.
var timeouts = backoff.Policy{First: 2 * time.Second, Max: time.Minute}

// Await asks all nodes that are up, at the same time and repeatedly, until each has confirmed the
// change or lost its incarnation. If ctx ends first, it returns the others. The table must have
// applied the change.
//
// A node that loses its incarnation serves no client afterwards. An incarnation that begins later
// does so with a later entry, so it has the change from its start.
func Await(ctx context.Context, table Table, ask Ask) []Silent {
	nodes := table.Nodes()
	answers := make([]Silent, len(nodes))
	Each(nodes, func(i int, node raftfsm.Node) {
		if node.State != raftfsm.Down {
			answers[i] = Silent{node, awaitNode(ctx, table, node, ask)}
		}
	})
	return slices.DeleteFunc(answers, func(s Silent) bool { return s.Err == nil })
}

var errEnded = errors.New("the incarnation has ended")

func awaitNode(ctx context.Context, table Table, node raftfsm.Node, ask Ask) error {
	ctx, end := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer end(nil)
	watching.Go(func() {
		if table.WaitIncarnationEnd(ctx, node.ID, node.Incarnation) == nil {
			end(errEnded)
		}
	})
	for try := 0; ; try++ {
		attempt, cancel := context.WithTimeout(ctx, timeouts.Pause(try))
		err := ask(attempt, node.ID)
		cancel()
		if err != nil && clock.Sleep(ctx, askAgain) {
			continue
		}
		if errors.Is(context.Cause(ctx), errEnded) {
			return nil
		}
		return err
	}
}
