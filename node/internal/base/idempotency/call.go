package idempotency

import (
	"context"
	"sync"

	"imroute/mesh/wire"
)

// This file describes a call that takes effect once, and in the order of its caller. The call travels in the
// context of its request. Its stamp goes to the store or the routing table, which report back if it was superseded.

// Call is a call with a stamp. A nil Call has none. Its methods are safe for concurrent use.
type Call struct {
	stamp wire.Stamp

	mu        sync.Mutex
	successor uint64
}

// NewCall returns the call with this stamp, or nil if the stamp has no number.
func NewCall(stamp wire.Stamp) *Call {
	if stamp.Number == 0 {
		return nil
	}
	return &Call{stamp: stamp}
}

type callKey struct{}

// With returns a context that carries a call, which may be nil.
func With(ctx context.Context, c *Call) context.Context { return context.WithValue(ctx, callKey{}, c) }

// Of returns the call of a context, or nil.
func Of(ctx context.Context) *Call {
	c, _ := ctx.Value(callKey{}).(*Call)
	return c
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
