package writerconn

import (
	"context"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
)

var errDeposed = wire.Errorf(wire.Unavailable, "another node writes to the stored conversations now")

// election ends the waits for a node once another one is known to write. The connection to a silent node stays
// open, so they would otherwise last until their time-outs.
type election struct {
	mu     sync.Mutex
	writer wire.NodeID // the last one that was known, or 0
	waits  map[*writerWait]struct{}
}

type writerWait struct {
	node wire.NodeID
	end  context.CancelCauseFunc
}

func (e *election) record(writer wire.NodeID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.recordLocked(writer)
}

// confirm records a node that has accepted a connection, unless a later election has ended that connection's context.
func (e *election) confirm(conn context.Context, writer wire.NodeID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if conn.Err() == nil {
		e.recordLocked(writer)
	}
}

func (e *election) recordLocked(writer wire.NodeID) {
	e.writer = writer
	for w := range e.waits {
		if w.node != writer {
			w.end(errDeposed)
		}
	}
}

// watch returns a context that ends when a writer other than node is noted, and the writer so far.
func (e *election) watch(ctx context.Context, node wire.NodeID) (context.Context, context.CancelCauseFunc, wire.NodeID) {
	ctx, end := context.WithCancelCause(ctx)
	w := &writerWait{node, end}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.waits == nil {
		e.waits = map[*writerWait]struct{}{}
	}
	e.waits[w] = struct{}{}
	return ctx, func(cause error) {
		end(cause)
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.waits, w)
	}, e.writer
}

// Elected reports that a node has become the writer. The Client moves there at once.
func (l *Client) Elected(writer wire.NodeID) {
	l.mu.Lock()
	l.hint = writer
	l.mu.Unlock()
	l.election.record(writer)
	work.Wake(l.elected)
}

// WhileWriter returns a context that ends once a node other than writer is known to write.
func (l *Client) WhileWriter(ctx context.Context, writer wire.NodeID) (context.Context, context.CancelFunc) {
	ctx, end, known := l.election.watch(ctx, writer)
	if known != 0 && known != writer {
		end(errDeposed)
	}
	return ctx, func() { end(nil) }
}
