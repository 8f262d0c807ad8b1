package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/wire"
)

// ErrCut means that a stream of bytes has ended before it was complete.
var ErrCut = errors.New("the stream was cut")

// Its users find these methods on a net.Conn. Package mesh cannot import their name, netconn.Stream.
var _ interface {
	net.Conn
	CloseWrite() error
	CloseRead() error
	Abort()
	Ended() context.Context
} = (*byteStream)(nil)

// byteStream is a stream between two programs. Read returns io.EOF only after the peer's CloseWrite or Close, and Write
// returns io.ErrClosedPipe after the peer's Close. Every other end is ErrCut.
//
// Offsets count from the first byte after the request or its answer.
type byteStream struct {
	st            *quic.Stream
	credits       *credits // nil: the connection has none
	local, remote nodeAddr
	head          int64 // bytes that arrive before offset 0

	ended   context.Context
	end     context.CancelCauseFunc
	writing sync.Mutex    // held during Write; guards written
	written int64         // offset
	wake    chan struct{} // capacity 1: the credit or the deadline has changed

	mu            sync.Mutex
	writeLimit    int64 // offset
	writeDeadline time.Time
	writeEnded    bool // the peer has read all that it will

	accepted  bool  // the request or its answer has been read
	read      int64 // offset
	readLimit int64 // the latest grant
	window    int64
	granted   time.Time
	sized     bool  // size is known
	size      int64 // of the peer's direction
	readErr   error // why that direction has ended; nil: it has not
}

// newByteStream must precede the request or its answer, because the peer may send credit as soon as it has those.
// head is the length of the one that this side reads.
func newByteStream(conn *quic.Conn, st *quic.Stream, c *credits, head int, local, remote wire.NodeID) *byteStream {
	s := &byteStream{
		st: st, credits: c, local: nodeAddr(local), remote: nodeAddr(remote), head: int64(head), wake: make(chan struct{}, 1),
		writeLimit: math.MaxInt64, readLimit: baseWindow, window: baseWindow, granted: time.Now(),
	}
	s.ended, s.end = context.WithCancelCause(conn.Context())
	if c != nil {
		s.writeLimit = baseWindow
		c.add(s)
		context.AfterFunc(s.ended, func() { c.remove(s) })
	}
	context.AfterFunc(st.Context(), s.onWriteClosed)
	st.SetReceiveFinalSizeCallback(func(size int64) { go s.onSize(size - s.head) })
	return s
}

func (s *byteStream) LocalAddr() net.Addr  { return s.local }
func (s *byteStream) RemoteAddr() net.Addr { return s.remote }

// Ended returns a context that ends when nothing is under way any more: each side has read all that the other has
// written, or has closed the stream, or the stream was cut. Until then, the end of either process would cut it.
// Only after a cut is its cause another than context.Canceled.
func (s *byteStream) Ended() context.Context { return s.ended }

func (s *byteStream) Read(p []byte) (int, error) {
	n, err := s.st.Read(p)
	s.mu.Lock()
	s.read += int64(n)
	complete := s.sized && s.read == s.size
	grant := s.grantLocked()
	s.mu.Unlock()
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return n, err
	case err != nil:
		return n, s.endRead(explain(err, ErrCut))
	case complete:
		s.checkRead()
	case grant != 0:
		s.credits.grant(s.st.StreamID(), grant)
	}
	return n, nil
}

// grantLocked returns the writer's new limit once half of the window has been read, and otherwise 0. The window grows
// while it limits the speed, and shrinks while the reader does.
func (s *byteStream) grantLocked() int64 {
	if s.credits == nil || s.readErr != nil || s.readLimit-s.read > s.window/2 {
		return 0
	}
	quick := 2*s.credits.conn.ConnectionStats().SmoothedRTT + time.Millisecond
	wants, now := s.window, time.Now()
	if took := now.Sub(s.granted); took < quick {
		wants *= 2
	} else if took > 16*quick {
		wants /= 2
	}
	s.window = s.credits.resize(s.window, wants)
	s.granted, s.readLimit = now, s.read+s.window
	return s.readLimit
}

func (s *byteStream) onSize(size int64) {
	s.mu.Lock()
	s.sized, s.size = true, size
	s.mu.Unlock()
	s.checkRead()
}

// onAccepted follows the last byte before offset 0.
func (s *byteStream) onAccepted() {
	s.mu.Lock()
	s.accepted = true
	s.mu.Unlock()
	s.checkRead()
}

// checkRead ends the peer's direction if it has nothing left to read. So a stream gives its place back even if its
// user never reads the end. checkRead never waits for data.
func (s *byteStream) checkRead() {
	s.mu.Lock()
	accepted, complete := s.accepted, s.sized && s.read == s.size
	s.mu.Unlock()
	stopped, ok := errors.AsType[*quic.StreamError](context.Cause(s.st.Context()))
	switch {
	case !accepted:
	case complete: // with its regular end, or with a reset
		if _, err := s.st.Peek(make([]byte, 1)); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			_ = s.endRead(explain(err, ErrCut))
		}
	case ok && stopped.Remote && stopped.ErrorCode != 0: // the peer has aborted
		_ = s.endRead(ErrCut)
	}
}

// endRead ends the peer's direction, and returns the first reason for that.
func (s *byteStream) endRead(why error) error {
	s.mu.Lock()
	first, window := s.readErr == nil, s.window
	if first {
		s.readErr = why
	}
	why, ended := s.readErr, s.writeEnded
	s.mu.Unlock()
	if !first {
		return why
	}
	if why != io.EOF {
		s.st.CancelRead(0)
	} else if _, err := s.st.Read(make([]byte, 1)); err != io.EOF { // quic-go keeps the stream until it has returned its end
		s.st.CancelRead(0)
	}
	if s.credits != nil {
		s.credits.release(window)
		s.credits.grant(s.st.StreamID(), creditEnd)
	}
	if ended {
		s.end(s.cutCause())
	}
	return why
}

// Write writes all of p unless the stream ends.
func (s *byteStream) Write(p []byte) (n int, err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	for n < len(p) && err == nil {
		var credit int64
		if credit, err = s.awaitCredit(); err == nil {
			var more int
			more, err = s.st.Write(p[n:][:min(credit, int64(len(p)-n))])
			n, s.written = n+more, s.written+int64(more)
		}
	}
	return n, explain(err, io.ErrClosedPipe)
}

func (s *byteStream) awaitCredit() (int64, error) {
	for {
		s.mu.Lock()
		credit, deadline := s.writeLimit-s.written, s.writeDeadline
		s.mu.Unlock()
		if credit > 0 {
			return credit, nil
		}
		var expired <-chan time.Time
		if !deadline.IsZero() {
			expired = time.After(time.Until(deadline))
		}
		select {
		case <-s.wake:
		case <-expired:
			return 0, os.ErrDeadlineExceeded
		case <-s.st.Context().Done():
			return 0, context.Cause(s.st.Context())
		}
	}
}

func (s *byteStream) wakeWriter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *byteStream) onGrant(offset int64) {
	if offset == creditEnd {
		s.endWrite()
		return
	}
	s.mu.Lock()
	s.writeLimit = max(s.writeLimit, offset)
	s.mu.Unlock()
	s.wakeWriter()
}

// onWriteClosed runs when no further write is possible.
func (s *byteStream) onWriteClosed() {
	if !errors.Is(context.Cause(s.st.Context()), quic.ErrStreamClosed) {
		s.st.CancelWrite(0) // quic-go keeps a stream that the peer has stopped until its user has noticed that
		s.endWrite()
		s.checkRead()
	} else if s.credits == nil { // without credit, the peer does not report when it has read the rest
		s.endWrite()
	}
}

func (s *byteStream) endWrite() {
	s.mu.Lock()
	s.writeEnded = true
	ended := s.readErr != nil
	s.mu.Unlock()
	if ended {
		s.end(s.cutCause())
	}
}

// cutCause returns ErrCut if a stream that has ended was cut, and otherwise nil.
func (s *byteStream) cutCause() error {
	s.mu.Lock()
	readErr := s.readErr
	s.mu.Unlock()
	if errors.Is(readErr, ErrCut) || errors.Is(explain(context.Cause(s.st.Context()), nil), ErrCut) {
		return ErrCut
	}
	return nil
}

// explain translates an error of quic-go. peerClosed is the result if the peer has called Close. That cancels a
// direction only if bytes were under way in it, so for a reader it is a cut.
func explain(err, peerClosed error) error {
	reset, isReset := errors.AsType[*quic.StreamError](err)
	switch {
	case err == nil, err == io.EOF, errors.Is(err, os.ErrDeadlineExceeded):
		return err
	case errors.Is(err, quic.ErrStreamClosed), isReset && !reset.Remote && reset.ErrorCode == 0:
		return net.ErrClosed
	case isReset && reset.ErrorCode == 0:
		return peerClosed
	case isReset:
		return ErrCut
	}
	return fmt.Errorf("%w, because its connection has ended: %v", ErrCut, err) // err may match net.ErrClosed, which looks regular
}

// CloseWrite says that nothing more comes. The other direction stays open.
func (s *byteStream) CloseWrite() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.st.Close() != nil {
		return explain(context.Cause(s.st.Context()), io.ErrClosedPipe)
	}
	return nil
}

// CloseRead drops what is unread. The peer's writes fail as after Close.
func (s *byteStream) CloseRead() error {
	_ = s.endRead(net.ErrClosed)
	return nil
}

// Close still sends what was written before. If a Write is blocked, Close cuts the stream instead.
func (s *byteStream) Close() error {
	if s.writing.TryLock() {
		_ = s.st.Close()
		s.writing.Unlock()
	} else {
		s.st.CancelWrite(0)
	}
	return s.CloseRead()
}

// Abort cuts both directions at once.
func (s *byteStream) Abort() {
	resetStream(s.st)
	s.endWrite()
	_ = s.endRead(ErrCut)
}

func (s *byteStream) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}

func (s *byteStream) SetReadDeadline(t time.Time) error { return s.st.SetReadDeadline(t) }

func (s *byteStream) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	s.writeDeadline = t
	s.mu.Unlock()
	s.wakeWriter()
	return s.st.SetWriteDeadline(t)
}
