package hold

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/base/work"
	"imroute/node/internal/transport/handover"
)

// Opening asks a node for a stream to an id that is held there.
type Opening struct {
	To    wire.ClientID `cbor:"1,keyasint"`
	Epoch wire.Epoch    `cbor:"2,keyasint"`
}

// dialRetry is the time between two looks for an id that is just changing hands.
const dialRetry = 20 * time.Millisecond

func (p *Program) Dial(ctx context.Context, id string) (net.Conn, error) {
	if err := check(id); err != nil {
		return nil, err
	}
	client := wire.ClientID{ID: id}
	for {
		at, err := p.cfg.Host.Locate(ctx, client)
		if err != nil {
			return nil, fmt.Errorf("dial %q: %w", id, err)
		}
		if !at.Found {
			if err := p.startForDial(ctx, id); err != nil {
				return nil, fmt.Errorf("dial %q: %w", id, err)
			}
			continue
		}
		req, err := wire.Marshal(Opening{client, at.Route.Epoch})
		if err != nil {
			return nil, err
		}
		conn, err := p.DialAt(ctx, at.Route.Node, req)
		if e, ok := errors.AsType[*wire.Error](err); err == nil || ok && e.Code != wire.NotOwner || !clock.Sleep(ctx, dialRetry) {
			if err != nil {
				err = fmt.Errorf("dial %q: %w", id, err)
			}
			return conn, err
		}
	}
}

// startForDial returns nil if an id that nobody held is worth another look.
func (p *Program) startForDial(ctx context.Context, id string) error {
	err := p.cfg.Host.Start(ctx, id)
	if err != nil && wire.ErrorOf(err, wire.NotReady).Code == wire.NotReady {
		clock.Sleep(ctx, dialRetry)
		return context.Cause(ctx)
	}
	return err
}

// DialAt opens a stream to an id that is held through a node. req is an encoded Opening.
func (p *Program) DialAt(ctx context.Context, at wire.NodeID, req []byte) (net.Conn, error) {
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

// Take answers another node that wants a stream to an id here. See mesh.Config.Stream.
func (p *Program) Take(req []byte) (serve func(net.Conn), err error) {
	var q Opening
	if err := wire.Unmarshal(req, &q); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "%v", err)
	}
	p.mu.Lock()
	h := p.held[q.To]
	p.mu.Unlock()
	if h == nil || h.State().Epoch != q.Epoch || h.ctx.Err() != nil {
		serve, err := p.cfg.Host.Other(q)
		if err != nil {
			return nil, err
		}
		return func(c net.Conn) { p.serve(c, serve) }, nil
	}
	if err := h.refusesStreams(); err != nil {
		return nil, err
	}
	return func(c net.Conn) { p.serve(c, h.serveStream) }, nil
}

func (h *Held) refusesStreams() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.opening && h.stopped && h.move == nil:
		return wire.Errorf(wire.Unavailable, "the id could not be opened")
	case h.opening || h.move != nil:
		return wire.Errorf(wire.NotOwner, "the id is changing hands")
	case h.handler.Stream == nil:
		return wire.Errorf(wire.Forbidden, "the holder of this id takes no streams")
	}
	h.active = time.Now() // so that it is not released as idle before the stream begins
	return nil
}

func (h *Held) serveStream(c net.Conn) {
	ctx := h.beginStream()
	defer h.change(func() {
		h.streams--
		h.active = time.Now()
	})
	defer context.AfterFunc(ctx, func() { h.abortStream(c) })()
	switch {
	case !h.mayBegin():
		netconn.Abort(c)
	case h.handler.Finish == nil: // a release does not wait for this handler
		h.handleStream(ctx, c)
	default:
		h.asWorker(work.GoroutineID(), func() { h.handleStream(ctx, c) })
	}
}

// handleStream differs from contain in that runtime.Goexit ends only the stream's own goroutine.
func (h *Held) handleStream(ctx context.Context, c net.Conn) {
	defer func() {
		if value := recover(); value != nil {
			h.onPanic("Stream", value)
			h.abortStream(c) // the other end must not take this for a regular end
		}
	}()
	h.handler.Stream(ctx, c)
}

// acceptTime lets a caller learn that its stream was accepted. An abort can overtake that answer, and Dial would
// then offer the stream to the successor.
const acceptTime = 500 * time.Millisecond

func (h *Held) abortStream(c net.Conn) {
	if h.hasPanicked() {
		clock.Sleep(h.program.ctx, acceptTime)
	}
	netconn.Abort(c)
}

func (h *Held) beginStream() context.Context {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.streams++
	if h.streaming == nil {
		h.streaming, h.stopStreams = context.WithCancel(h.ctx)
	}
	return h.streaming
}

// Streaming reports whether a drain should leave an id here for the sake of its open streams. That is never so
// for an id of a kind or with Handler.Finish.
func (p *Program) Streaming(id wire.ClientID) bool {
	p.mu.Lock()
	h := p.held[id]
	p.mu.Unlock()
	if h == nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.streams > 0 && h.handler.Finish == nil && h.link.Login != handover.Paused
}

// endStreams aborts the streams of a holder that has stopped, and waits for their handlers until ctx ends.
func (h *Held) endStreams(ctx context.Context) {
	h.change(func() {
		if h.streaming != nil {
			h.stopStreams()
		}
	})
	h.await(ctx, func() bool { return h.streams == 0 })
}

// serve runs f on a goroutine that Run waits for, and closes c afterwards.
func (p *Program) serve(c net.Conn, f func(net.Conn)) {
	began := p.goTask(func() {
		defer c.Close()
		defer context.AfterFunc(p.ctx, func() { netconn.Abort(c) })()
		f(c)
	})
	if !began {
		_ = c.Close()
	}
}

var _ netconn.Stream = (*local)(nil)

// local is one end of a stream within this process. It reads from the embedded connection.
type local struct {
	net.Conn
	out net.Conn
}

// pipe returns both ends of a stream.
func pipe() (a, b *local) {
	aToB, bFromA := net.Pipe()
	bToA, aFromB := net.Pipe()
	return &local{aFromB, aToB}, &local{bFromA, bToA}
}

func (l *local) Write(b []byte) (int, error)        { return l.out.Write(b) }
func (l *local) CloseWrite() error                  { return l.out.Close() }
func (l *local) Close() error                       { return errors.Join(l.out.Close(), l.Conn.Close()) }
func (l *local) Abort()                             { _ = l.Close() }
func (l *local) SetWriteDeadline(t time.Time) error { return l.out.SetWriteDeadline(t) }

func (l *local) SetDeadline(t time.Time) error {
	return errors.Join(l.SetReadDeadline(t), l.SetWriteDeadline(t))
}
