package store

import (
	"context"
	"fmt"
	"time"
)

// Turns admits as many requests at a time as its capacity, in the order of their arrival.
type Turns chan struct{}

// Take waits for a turn until ctx ends. release ends the turn, and must be called once.
func (t Turns) Take(ctx context.Context) (release func(), _ error) {
	select {
	case t <- struct{}{}:
		return func() { <-t }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("too many reads wait for the store: %w", context.Cause(ctx))
	}
}

// TakeWithin is Take for a request with a time-out of the node's own. It also returns the context for the
// request's work, which never outlasts ctx.
//
// Under overload, the request at the head of a queue is the one whose time-out is about to pass. If it
// began with the time that it has left, it would expire half done, and so would all after it. So a request
// either expires in the queue, which costs nothing, or gets back the time that it has waited there.
func (t Turns) TakeWithin(ctx context.Context, timeout time.Duration) (_ context.Context, release func(), _ error) {
	waiting, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	end, err := t.Take(waiting)
	if err != nil {
		return nil, nil, err
	}
	working, cancel := context.WithTimeout(ctx, timeout)
	return working, func() {
		cancel()
		end()
	}, nil
}
