package hold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/wiring"
)

// This file opens streams, and finds who serves them. The holder's side is in stream_served.go.

// ErrCut is the error of a stream, or of an HTTP request, that has ended before it was complete: the id was lost, the
// handler has panicked, the other end has aborted, or a connection on the way has broken. Test for it with errors.Is.
var ErrCut = mesh.ErrCut

// dialRetry is the time between two looks for an id that is just changing hands.
const dialRetry = 20 * time.Millisecond

func (p *program) Dial(ctx context.Context, id string) (net.Conn, error) {
	return p.dial(ctx, wiring.Opening{To: wire.ClientID{ID: id}, Trace: p.cfg.Propagator.Inject(ctx)})
}

// dial completes q with the epoch of the holder.
func (p *program) dial(ctx context.Context, q wiring.Opening) (netconn.Stream, error) {
	id := q.To.ID
	if err := cmp.Or(check(id), p.awaitCallersWrites()); err != nil {
		return nil, err
	}
	from := p.nextAddr()
	q.From = uint64(from)
	began := time.Now()
	deadline, bounded := ctx.Deadline()
	for {
		q.Urgent = bounded && time.Until(deadline) < time.Since(began)
		conn, again, err := p.dialOnce(ctx, q)
		switch {
		case conn != nil:
			p.trackStream(conn)
			return &endpoint{Stream: conn.(netconn.Stream), local: from, remote: holderAddr(id)}, nil
		case !again:
			return nil, fmt.Errorf("dial %q: %w", id, err)
		case err != nil && !clock.Sleep(ctx, dialRetry):
			return nil, fmt.Errorf("dial %q: %w; last: %w", id, context.Cause(ctx), err)
		}
	}
}

// dialOnce reports whether another attempt may succeed. Without an error, that attempt needs no pause.
func (p *program) dialOnce(ctx context.Context, q wiring.Opening) (_ net.Conn, again bool, err error) {
	at, err := p.cfg.Host.Locate(ctx, q.To)
	if err != nil {
		return nil, false, err
	}
	if !at.Found {
		err := p.cfg.Host.Start(ctx, q.To.ID)
		return nil, err == nil || wire.ErrorOf(err, wire.NotReady).Code == wire.NotReady, err
	}
	q.Epoch = at.Route.Epoch
	req, err := q.Marshal()
	if err != nil {
		return nil, false, err
	}
	conn, err := p.DialAt(ctx, at.Route.Node, req)
	switch refusal, refused := errors.AsType[*wire.Error](err); {
	case !refused || refusal.Code == wire.NotOwner:
		return conn, true, err
	case refusal.Code == wire.Overloaded: // pooled connections count for the limit
		return nil, p.pool.closeIdle() > 0, err
	}
	return nil, false, err
}

// DialAt opens a stream to an id that is held through a node. req is an encoded Opening.
func (p *program) DialAt(ctx context.Context, at wire.NodeID, req []byte) (net.Conn, error) {
	if at != p.cfg.Self {
		return p.cfg.Host.OpenStream(ctx, at, req)
	}
	serve, err := p.Take(req)
	if err != nil {
		return nil, err
	}
	ours, theirs := pipe()
	serve(theirs)
	return ours, nil
}

// Take answers another node that wants a stream to an id here. See mesh.Config.Stream. Unless Take fails, the caller
// must call the result.
func (p *program) Take(req []byte) (func(net.Conn), error) {
	var q wiring.Opening
	if err := q.Unmarshal(req); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "%v", err)
	}
	p.mu.Lock()
	h := p.held[q.To]
	p.mu.Unlock()
	admit := p.cfg.Host.Other
	if h != nil && h.State().Epoch == q.Epoch && h.ctx.Err() == nil {
		admit = h.admitStream
	}
	serve, err := admit(q)
	if err != nil {
		return nil, err
	}
	return func(c net.Conn) {
		if q.To.ID != "" { // otherwise it is between the nodes themselves, and never ends
			p.trackStream(c)
		}
		p.serve(c, serve)
	}, nil
}

// serve runs f on a goroutine that Run waits for, and closes c afterwards.
func (p *program) serve(c net.Conn, f func(net.Conn)) {
	began := p.goTask(func() {
		defer c.Close()
		defer context.AfterFunc(p.ctx, func() { netconn.Abort(c) })()
		f(c)
	})
	if !began {
		netconn.Abort(c)
		f(c) // only to end what Take has begun
	}
}
