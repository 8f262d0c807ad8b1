package hold

import (
	"context"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"imroute/node/internal/base/netconn"
)

// localWindow is what a writer may be ahead of its reader. It is the least that a stream between two processes allows, so
// a protocol that works within one process works everywhere.
const localWindow = 32 << 10

var localBuffers = sync.Pool{New: func() any { return new([localWindow]byte) }}

var _ netconn.Stream = (*local)(nil)

// local is one end of a stream within this process. It behaves as a stream of package mesh does.
type local struct {
	*localStream
	in, out *direction
}

// localStream is what both ends share.
type localStream struct {
	ended context.Context
	end   context.CancelCauseFunc

	mu         sync.Mutex // guards directions
	directions [2]direction
}

// direction carries bytes from one end to the other.
type direction struct {
	changed sync.Cond

	buffer *[localWindow]byte // nil while nothing is unread, so an idle stream costs little
	unread []byte             // within buffer

	writing                     bool // a Write has begun, and others wait for it
	readDeadline, writeDeadline time.Time
	readErr, writeErr           error // what Read returns after the unread bytes, and what Write returns; nil: it is open
}

// pipe returns both ends of a stream.
func pipe() (a, b *local) {
	s := &localStream{}
	s.ended, s.end = context.WithCancelCause(context.Background())
	there, back := &s.directions[0], &s.directions[1]
	there.changed.L, back.changed.L = &s.mu, &s.mu
	return &local{s, back, there}, &local{s, there, back}
}

func (l *local) Read(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.in
	if err := d.await(&d.readDeadline, func() bool { return len(d.unread) > 0 || d.readErr != nil || len(b) == 0 }); err != nil {
		return 0, err
	}
	if len(d.unread) == 0 {
		return 0, d.readErr
	}
	n := copy(b, d.unread)
	d.consume(n)
	l.checkEndedLocked()
	return n, nil
}

func (l *local) Write(b []byte) (n int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.out
	if err := d.await(&d.writeDeadline, func() bool { return !d.writing }); err != nil {
		return 0, err
	}
	d.writing = true
	defer func() {
		d.writing = false
		d.changed.Broadcast()
	}()
	for d.writeErr == nil {
		if n += d.fill(b[n:]); n == len(b) {
			return n, nil
		}
		if err := d.await(&d.writeDeadline, func() bool { return len(d.unread) < localWindow || d.writeErr != nil }); err != nil {
			return n, err
		}
	}
	return n, d.writeErr
}

// await waits for a condition, with the lock. The deadline may change meanwhile, and one that has passed comes first.
func (d *direction) await(deadline *time.Time, holds func() bool) error {
	for {
		switch {
		case !deadline.IsZero() && time.Until(*deadline) <= 0:
			return os.ErrDeadlineExceeded
		case holds():
			return nil
		case deadline.IsZero():
			d.changed.Wait()
		default:
			timer := time.AfterFunc(time.Until(*deadline), func() { d.change(func() {}) })
			d.changed.Wait()
			timer.Stop()
		}
	}
}

// change runs f under the lock, and wakes those who wait.
func (d *direction) change(f func()) {
	d.changed.L.Lock()
	defer d.changed.L.Unlock()
	f()
	d.changed.Broadcast()
}

// fill buffers as much of b as the window allows.
func (d *direction) fill(b []byte) int {
	b = b[:min(len(b), localWindow-len(d.unread))]
	if len(b) == 0 {
		return 0
	}
	if d.buffer == nil {
		d.buffer = localBuffers.Get().(*[localWindow]byte)
	}
	if len(b) > cap(d.unread)-len(d.unread) {
		d.unread = append(d.buffer[:0], d.unread...)
	}
	d.unread = append(d.unread, b...)
	d.changed.Broadcast()
	return len(b)
}

func (d *direction) consume(n int) {
	if d.unread = d.unread[n:]; len(d.unread) == 0 && d.buffer != nil {
		localBuffers.Put(d.buffer)
		d.buffer, d.unread = nil, nil
	}
	d.changed.Broadcast()
}

// drop ends the direction at once, unless its reader has had all of it. A writer keeps its earlier error.
func (d *direction) drop(readErr, writeErr error) {
	if !d.isDone() {
		d.readErr = readErr
	}
	if d.writeErr == nil {
		d.writeErr = writeErr
	}
	d.consume(len(d.unread))
}

// finish ends the direction after the unread bytes.
func (d *direction) finish() {
	if d.writeErr == nil {
		d.readErr, d.writeErr = io.EOF, net.ErrClosed
		d.changed.Broadcast()
	}
}

func (d *direction) isDone() bool { return d.readErr != nil && len(d.unread) == 0 }

func (l *local) checkEndedLocked() {
	if l.in.isDone() && l.out.isDone() {
		l.end(nil)
	}
}

// CloseWrite waits for a running Write.
func (l *local) CloseWrite() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.out
	for d.writing {
		d.changed.Wait()
	}
	if d.writeErr != nil && d.writeErr != net.ErrClosed {
		return d.writeErr
	}
	d.finish()
	l.checkEndedLocked()
	return nil
}

func (l *local) CloseRead() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.in.drop(net.ErrClosed, io.ErrClosedPipe)
	l.checkEndedLocked()
	return nil
}

// Close cuts the stream if a Write is blocked, because the reader would miss the rest of that.
func (l *local) Close() error {
	l.mu.Lock()
	if l.out.writing {
		l.out.drop(ErrCut, net.ErrClosed)
		l.end(ErrCut)
	}
	l.out.finish()
	l.mu.Unlock()
	return l.CloseRead()
}

func (l *local) Abort() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.in.drop(ErrCut, ErrCut)
	l.out.drop(ErrCut, ErrCut)
	l.end(ErrCut)
}

func (l *local) Ended() context.Context { return l.ended }

// The addresses that users see are those of endpoint.
func (l *local) LocalAddr() net.Addr  { return idAddr{} }
func (l *local) RemoteAddr() net.Addr { return idAddr{} }

func (l *local) SetDeadline(t time.Time) error {
	l.in.change(func() { l.in.readDeadline = t })
	return l.SetWriteDeadline(t)
}

func (l *local) SetReadDeadline(t time.Time) error {
	l.in.change(func() { l.in.readDeadline = t })
	return nil
}

func (l *local) SetWriteDeadline(t time.Time) error {
	l.out.change(func() { l.out.writeDeadline = t })
	return nil
}
