package coordinator

import (
	"context"
	"time"

	"golang.org/x/sync/semaphore"

	"imroute/mesh/wire"
)

// stateBudget bounds the bytes of the states that a node loads or saves at a time. After a failover or in a drain,
// thousands of ids do so at once, and each value is copied several times on its way.
type stateBudget struct{ bytes *semaphore.Weighted }

const (
	stateBytesAtOnce = 16 << 20
	// budgetWait is how long a call waits for its turn. With stateTimeout, it stays below the time that a guest waits.
	budgetWait = 15 * time.Second
)

func newStateBudget() stateBudget { return stateBudget{semaphore.NewWeighted(stateBytesAtOnce)} }

// take waits until a value fits. Calls get their turns in the order of their arrival.
func (b stateBudget) take(ctx context.Context, size int) (release func(), _ error) {
	weight := int64(size)
	release = func() { b.bytes.Release(weight) }
	if b.bytes.TryAcquire(weight) {
		return release, nil
	}
	ctx, cancel := context.WithTimeout(ctx, budgetWait)
	defer cancel()
	if b.bytes.Acquire(ctx, weight) != nil {
		return nil, wire.Errorf(wire.Overloaded, "too many states of this node wait for the store")
	}
	return release, nil
}
