package access

import (
	"context"
	"time"

	"imroute/mesh/wire"
)

// Limits of the removals in progress on a node.
const (
	maxRemovals = 4096
	removalWait = 30 * time.Second // longer than a lease and an election
)

// Start runs a removal beside the caller, and then calls done once. A removal must reach its fence
// also if nobody waits for it any more: nothing else takes out the sessions that do not use sync.
// Start does not block.
func (g *Guard) Start(removal func(context.Context) error, done func(error)) {
	select {
	case g.removals <- struct{}{}:
	default:
		done(wire.Errorf(wire.Overloaded, "too many removals from groups are in progress on this node"))
		return
	}
	started := g.tasks.Go(func() {
		ctx, cancel := context.WithTimeout(g.ctx, removalWait)
		defer cancel()
		err := removal(ctx)
		<-g.removals
		done(err)
	})
	if !started {
		<-g.removals
		done(errEnding)
	}
}
