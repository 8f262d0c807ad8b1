package history

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Turns admits as many requests at a time as its capacity, in the order of their arrival.
//
// Under overload, the request at the head of a queue is the one whose deadline is about to pass. If it
// began with the time that it has left, it would expire half done, and so would all after it. So a request
// either expires in the queue, which costs nothing, or gets back the time that it has waited there.
type Turns chan struct{}

// Take waits for a turn until ctx ends. It returns the context for the request's work, and the function
// that ends the turn, which must be called once.
func (t Turns) Take(ctx context.Context) (_ context.Context, release func(), _ error) {
	release = func() { <-t }
	select {
	case t <- struct{}{}:
		return ctx, release, nil
	default:
	}
	began := time.Now()
	select {
	case t <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, fmt.Errorf("too many reads wait for the store: %w", context.Cause(ctx))
	}
	deadline, limited := ctx.Deadline()
	if !limited {
		return ctx, release, nil
	}
	extended, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(time.Since(began)))
	stop := context.AfterFunc(ctx, func() {
		if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			cancel()
		}
	})
	return extended, func() {
		stop()
		cancel()
		<-t
	}, nil
}
