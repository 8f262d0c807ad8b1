package writerconn

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// Reader brings queries to the writer. Conversations and the MQTT state have their own, so that a crowd of
// one kind does not hold up the other. Its methods are safe for concurrent use.
type Reader struct {
	writer func() wire.NodeID
	call   Call
	turns  store.Turns // queries in progress

	repeating backoff.Crowd
}

// Call sends a query to a node, which may be this one, and fills reply.
type Call func(ctx context.Context, to wire.NodeID, query, reply any) error

// readsAtOnce bounds the queries that run at the same time. Thousands of clients may come back at once.
const readsAtOnce = 64

// ErrNoWriter is the error of a query while the node has no connection.
var ErrNoWriter = wire.Errorf(wire.Unavailable, "no node writes to the stored conversations at the moment")

// NewReader returns a Reader. writer is Client.Writer.
func NewReader(writer func() wire.NodeID, call Call) *Reader {
	return &Reader{writer: writer, call: call, turns: make(store.Turns, readsAtOnce)}
}

// Writer returns the node that gets the queries, or 0.
func (r *Reader) Writer() wire.NodeID { return r.writer() }

// Admit waits for a turn, in which the caller may make several queries.
func (r *Reader) Admit(ctx context.Context) (release func(), _ error) {
	return r.turns.Take(ctx)
}

// Ask makes one attempt, once it is the query's turn.
func (r *Reader) Ask(ctx context.Context, query, reply any) error {
	release, err := r.Admit(ctx)
	if err != nil {
		return err
	}
	defer release()
	return r.AskNow(ctx, query, reply)
}

// AskWithin is Ask with a time-out of the node's own: see store.Turns.TakeWithin.
func (r *Reader) AskWithin(ctx context.Context, timeout time.Duration, query, reply any) error {
	ctx, release, err := r.turns.TakeWithin(ctx, timeout)
	if err != nil {
		return err
	}
	defer release()
	return r.AskNow(ctx, query, reply)
}

// AskNow makes one attempt without waiting for a turn. It is for a caller that has one, and for the few
// goroutines that ask on behalf of the whole node.
func (r *Reader) AskNow(ctx context.Context, query, reply any) error {
	writer := r.writer()
	if writer == 0 {
		return ErrNoWriter
	}
	return r.call(ctx, writer, query, reply)
}

// Repeat makes attempts until one succeeds, and so outlasts a change of writer. It returns the last
// error once that is final, the timeout has passed, or ctx has ended.
func (r *Reader) Repeat(ctx context.Context, timeout time.Duration, attempt func() (final bool, err error)) error {
	deadline := clock.Now() + timeout
	pauses := backoff.Policy{First: 5 * time.Millisecond, Max: 100 * time.Millisecond}
	for try := 0; ; try++ {
		final, err := attempt()
		if err == nil || final || clock.Now() >= deadline || !r.repeating.SleepWithin(ctx, pauses, try, deadline-clock.Now()) {
			return err
		}
	}
}
