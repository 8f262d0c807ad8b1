// Package order carries the stamp of a call from the door at which it arrives to the store or the routing
// table, and reports back if it was superseded. It uses the context, because the interfaces in between are
// released.
package order

import (
	"context"
	"sync"

	"imroute/mesh/wire"
)

// Call is a call with a stamp. A nil Call has none. Its methods are safe for concurrent use.
type Call struct {
	stamp wire.Stamp

	mu        sync.Mutex
	successor uint64
}

type callKey struct{}

// With returns the context of a call with this stamp, which counts only if it has a number.
func With(ctx context.Context, stamp wire.Stamp) context.Context {
	if stamp.Number == 0 {
		return ctx
	}
	return context.WithValue(ctx, callKey{}, &Call{stamp: stamp})
}

// Of is the reverse of With.
func Of(ctx context.Context) *Call {
	call, _ := ctx.Value(callKey{}).(*Call)
	return call
}

// Stamp returns the call's stamp.
func (c *Call) Stamp() wire.Stamp {
	if c == nil {
		return wire.Stamp{}
	}
	return c.stamp
}

// Found notes that a number of the same caller was applied before this attempt.
func (c *Call) Found(number uint64) {
	if c == nil || number <= c.stamp.Number {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.successor = max(c.successor, number)
}

// Successor returns the highest later number that was found, or 0.
func (c *Call) Successor() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.successor
}
