package line

import (
	"context"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/base/backoff"
)

// Reader brings queries to the writer. Conversations and the ledger have their own, so that a crowd of
// one kind does not hold up the other. Its methods are safe for concurrent use.
type Reader struct {
	writer func() wire.NodeID
	call   Call
	turns  chan struct{} // queries in progress

	repeating backoff.Crowd
}

// Call sends a query to a node, which may be this one, and fills reply.
type Call func(ctx context.Context, to wire.NodeID, query, reply any) error

// readsAtOnce bounds the queries that run at the same time. Thousands of clients may come back at once.
const readsAtOnce = 64

// ErrNoWriter is the error of a query while the node has no line.
var ErrNoWriter = wire.Errorf(wire.Unavailable, "no node writes to the stored conversations at the moment")

// NewReader returns a Reader. writer is Client.Writer.
func NewReader(writer func() wire.NodeID, call Call) *Reader {
	return &Reader{writer: writer, call: call, turns: make(chan struct{}, readsAtOnce)}
}

// Ask makes one attempt, once it is the query's turn. Unless here is nil, it first gets the chance to
// answer from this node's own copy.
func (r *Reader) Ask(ctx context.Context, query, reply any, here func(writer wire.NodeID) (answered bool, err error)) error {
	select {
	case r.turns <- struct{}{}:
		defer func() { <-r.turns }()
	case <-ctx.Done():
		return fmt.Errorf("too many reads wait for the store: %w", context.Cause(ctx))
	}
	if here != nil {
		if answered, err := here(r.writer()); answered {
			return err
		}
	}
	return r.AskNow(ctx, query, reply)
}

// AskNow makes one attempt without waiting for a turn. It is for the few goroutines that ask on behalf
// of the whole node.
func (r *Reader) AskNow(ctx context.Context, query, reply any) error {
	writer := r.writer()
	if writer == 0 {
		return ErrNoWriter
	}
	return r.call(ctx, writer, query, reply)
}

// Repeat makes attempts until one succeeds, and so outlasts a change of writer. It returns the last
// error once that is final, patience is used up, or ctx has ended.
func (r *Reader) Repeat(ctx context.Context, patience time.Duration, attempt func() (final bool, err error)) error {
	deadline := clock.Now() + patience
	pauses := backoff.Policy{First: 5 * time.Millisecond, Max: 100 * time.Millisecond}
	for try := 0; ; try++ {
		final, err := attempt()
		if err == nil || final || clock.Now() >= deadline || !r.repeating.SleepWithin(ctx, pauses, try, deadline-clock.Now()) {
			return err
		}
	}
}
