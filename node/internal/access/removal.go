package access

import (
	"context"
	"time"

	"imroute/mesh/wire"
)

// Limits of the removals in progress on a node.
const (
	maxRemovals  = 4096
	maxRepeats   = 256
	maxAdditions = 4096
	removalWait  = 30 * time.Second // longer than a lease and an election
)

// Start runs a removal beside the caller, and then calls done once. A removal must reach its fence
// also if nobody waits for it any more: nothing else takes out the sessions that do not use sync.
// Start does not block.
func (g *Guard) Start(removal func(context.Context) error, done func(error)) {
	g.start(g.removals, removal, done)
}

// Repeat is Start for a client's leave that may have ended no membership. Any client can send any
// number of those, so they have a limit of their own, and never keep a removal from its fence.
func (g *Guard) Repeat(removal func(context.Context) error, done func(error)) {
	g.start(g.repeats, removal, done)
}

func (g *Guard) start(slots chan struct{}, removal func(context.Context) error, done func(error)) {
	select {
	case slots <- struct{}{}:
	default:
		done(wire.Errorf(wire.Overloaded, "too many changes of memberships are in progress on this node"))
		return
	}
	started := g.tasks.Go(func() {
		ctx, cancel := context.WithTimeout(g.ctx, removalWait)
		defer cancel()
		err := removal(ctx)
		<-slots
		done(err)
	})
	if !started {
		<-slots
		done(errEnding)
	}
}

// Remove starts a removal and waits for it. If ctx ends first, the removal goes on and done is false.
func Remove(ctx context.Context, g *Guard, removal func(context.Context) error) (done bool, _ error) {
	result := make(chan error, 1)
	g.Start(removal, func(err error) { result <- err })
	select {
	case err := <-result:
		return true, err
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
}
