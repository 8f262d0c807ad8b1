package transport

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/wsconn"
)

// WebSocket is the Transport that carries each frame in a message of its own, or all as one stream.
type WebSocket struct {
	*Stream
	ws       *wsconn.Conn
	announce func(size int) []byte // makes the message that precedes a large frame; nil: none does
	binary   bool                  // messages are binary, and not text
	stream   bool                  // see BinarySubprotocol; fixed after the login
	ended    atomic.Bool           // the client sent a close frame, or WebSocket itself failed
	inParts  bool                  // see PartSize; fixed after the login
	batch    wsconn.Batch          // owned by the writer
}

// Upgrade answers a request that came over an HTTPConn with the WebSocket handshake. The caller
// has checked the origin. After an error the request has been answered.
func Upgrade(w http.ResponseWriter, r *http.Request, subprotocol string) (*WebSocket, error) {
	nc, early, err := wsconn.Accept(w, r, subprotocol)
	if err != nil {
		return nil, err
	}
	conn, ok := nc.(*HTTPConn)
	if !ok {
		_ = nc.Close()
		return nil, fmt.Errorf("connection is a %T: not from this listener", nc)
	}
	t := &WebSocket{Stream: conn.stream, stream: subprotocol == BinarySubprotocol}
	t.ws = wsconn.NewServer(t.Reader(), t.top(), early)
	return t, nil
}

// readFailed notes an error of reading, and returns it as a codec reports it.
func (t *WebSocket) readFailed(err error) error {
	if !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, wire.ErrTooLarge) { // the client still gets its kick
		t.ended.Store(true)
	}
	if closed, ok := errors.AsType[*wsconn.CloseError](err); ok && closed.Normal() {
		return ErrBye
	}
	return err
}

// Announced is the size in bytes above which a frame is announced. A browser passes a frame to its
// page only when all of it has arrived. Without the announcement, a page on a slow line would take
// the node for dead.
const Announced = 32 << 10

// announcementSize bounds the bytes of an announcement in a batch.
const announcementSize = 64

// Write writes all WebSocket messages with one system call, unless the last one has a tail.
func (t *WebSocket) Write(buf []byte, frames Frames) (n int, err error) {
	tail, count := frames.Tail(), frames.Len()
	if t.stream {
		return t.writeStream(buf, tail)
	}
	if tail == nil {
		return t.writeWhole(buf, frames, count)
	}
	if count > 1 {
		if n, err = t.writeWhole(buf[:frames.End(count-2)], frames, count-1); err == nil {
			err = t.raw.resume()
		}
		if err != nil {
			return n, err
		}
	}
	if err = t.writeWithTail(buf[n:], tail); err != nil {
		t.raw.torn = true
	}
	return len(buf) + len(tail), err
}

// writeStream writes frames without their boundaries. A tail is copied a few messages at a time. After an error,
// the count includes the headers of messages, so it may be a few bytes too high.
func (t *WebSocket) writeStream(buf, tail []byte) (int, error) {
	const tailAtOnce = sealedAtOnce / PartSize * PartSize
	written := 0
	for {
		t.batch.Begin(t.ws, wsconn.StreamSize(len(buf)))
		t.batch.AddStream(buf)
		n, err := t.ws.Send(&t.batch)
		written += min(n, len(buf))
		if err == nil && len(tail) > 0 {
			err = t.raw.resume()
		}
		if err != nil {
			t.writeFailed(written, err)
			return written, err
		}
		if len(tail) == 0 {
			return written, nil
		}
		size := min(len(tail), tailAtOnce)
		buf, tail = tail[:size], tail[size:]
	}
}

// writeWhole writes the first count frames, which fill buf.
func (t *WebSocket) writeWhole(buf []byte, frames Frames, count int) (int, error) {
	t.gather(buf, frames, count, 0)
	n, err := t.ws.Send(&t.batch)
	if err == nil {
		return len(buf), nil
	}
	t.writeFailed(n, err)
	if n == 0 {
		return 0, err
	}
	defer t.batch.Release()
	return t.gather(buf, frames, count, n), err
}

// gather fills the batch with count frames, and returns where the last of them ends in buf. If limit is
// not 0, it takes only those that begin in the first limit bytes of the batch. An announcement
// counts as part of its frame.
func (t *WebSocket) gather(buf []byte, frames Frames, count, limit int) (end int) {
	t.batch.Begin(t.ws, len(buf)+count*wsconn.Overhead+len(buf)/PartSize*(announcementSize+2*wsconn.Overhead))
	for i := 0; i < count && (limit == 0 || t.batch.Len() < limit); i++ {
		frame := buf[end:frames.End(i)]
		switch {
		case t.binary:
			t.batch.AddBinary(frame)
		case len(frame) > PartSize && t.inParts:
			t.addParts(frame)
		case len(frame) > Announced && t.announce != nil:
			t.batch.Add(t.announce(len(frame)))
			t.batch.Add(frame)
		default:
			t.batch.Add(frame)
		}
		end += len(frame)
	}
	return end
}

func (t *WebSocket) Writable() bool { return !t.raw.torn && !t.ended.Load() }

// Linger does the closing handshake of WebSocket. The close code is 4000 plus ours: applications
// may use that range.
func (t *WebSocket) Linger(code wire.Code, most time.Duration) {
	_ = t.raw.SetDeadline(time.Now().Add(most))
	if t.ws.WriteClose(4000+min(int(code), 999), code.String()) == nil {
		t.ws.AwaitClose()
	}
}
