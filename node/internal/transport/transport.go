// Package transport has the sockets and the codecs below the gateway's sessions.
//
// A Transport moves bytes with deadlines. A Codec turns those bytes into frames and back. A gateway.Front
// gives a pair of them a name and a place to listen. Everything else exists once, in the gateway:
// admission, login, queues, the writer, the lease checks and the fence.
//
// A new form of the client protocol is a Codec and an entry in the gateway's list of fronts. A
// protocol with packets and state of its own is a Protocol.
package transport

import (
	"errors"
	"time"

	"imroute/mesh/wire"
)

// Transport moves the bytes of one connection. Its codec reads from it.
//
// Write and Writable are for one goroutine at a time, the session's writer. Linger and Close are
// called when reading and writing have ended. Any goroutine may call the other methods.
type Transport interface {
	// Attach names the session. It is called once, before anything is read or written.
	Attach(Session)

	// Trust keeps the connection open if places run short: the client has shown who it is.
	Trust()

	// Write writes buf and the tail, which consist of whole frames. After an error, the first n bytes
	// may have left, and none of the others ever will.
	Write(buf []byte, frames Frames) (n int, err error)

	// Writable reports whether frames can still be written: no write ended inside a frame.
	Writable() bool

	// HungUp reports whether the client is known to have closed the connection. It neither reads
	// nor waits.
	HungUp() bool

	// Progress returns a count of the written bytes that the client's machine has taken, and how many
	// still wait in the kernel. The count wraps around.
	Progress() (taken uint32, waiting int)

	SetReadDeadline(t time.Time)
	SetWriteDeadline(t time.Time)

	// Interrupt ends reads and writes, now and later, until deadlines are set again.
	Interrupt()

	// Linger follows the last frame. It tells the client that nothing more comes, and gives the
	// client at most `most` to read.
	Linger(code wire.Code, most time.Duration)

	// Close closes the connection at once, whatever its state.
	Close()

	// Remote returns the client's address.
	Remote() string
}

// Frames says where the frames in a buffer end, for transports that mark these boundaries.
type Frames interface {
	Len() int
	End(i int) int // offset after the last byte of frame i

	// Tail returns the rest of the last frame, which is not in the buffer, or nil: see LargestCopy.
	Tail() []byte
}

// Session is the owner of a transport. It sets the write deadline, because no write may outlast the
// node's lease.
type Session interface {
	// MayGoOn reports whether a write may continue after a wait or a deadline, and sets the next
	// deadline. The client has taken nothing for the time stalled. MayGoOn may wait for the lease.
	MayGoOn(stalled time.Duration) bool
	// Heard says that n bytes have arrived, even if they complete no frame and no record of TLS. Only
	// the goroutine that reads calls it.
	Heard(n int)
	// Dismiss ends a session that is not trusted yet, because another connection needs its place.
	Dismiss()
}

// Codec reads and encodes the frames of one connection.
//
// Login, Limit, Next and Release are for one goroutine at a time. The encoding methods may be
// called from several goroutines at once, and keep nothing of their arguments.
type Codec interface {
	// Login reads what opens a session, and describes it in f: normally a login frame. It reads at
	// most a few KiB, since the client is not authenticated yet.
	//
	// Where several forms of a protocol share a front, the first frame decides. Login therefore
	// returns the codec for the rest of the connection, also together with an error.
	Login(f *wire.Frame) (Codec, error)

	// Limit allows payloads of up to maxPayload bytes. Large frames take their memory from room.
	Limit(maxPayload int, room *wire.Room)

	// Next waits for a frame, which is valid until the following call. If the client sent something
	// wrong, the error wraps wire.ErrMalformed or wire.ErrTooLarge. With wire.ErrReadPast, f has the
	// type and id of the refused frame as far as they are known, and Next may be called again.
	Next(f *wire.Frame) error

	// Release frees the memory for reading. It may be called several times.
	Release()

	// Append encodes f after dst. Size estimates how many bytes that takes.
	Size(f *wire.Frame) int
	Append(dst []byte, f *wire.Frame) ([]byte, error)

	// DeliverSize and AppendDeliver are the same for the deliver frame of a message.
	DeliverSize(m *wire.Forward) int
	AppendDeliver(dst []byte, m *wire.Forward, epoch wire.Epoch) ([]byte, error)

	// SharedSize returns exactly how many bytes AppendShared appends.
	SharedSize(f *wire.Shared, epoch wire.Epoch) int
	AppendShared(dst []byte, f *wire.Shared, epoch wire.Epoch) []byte

	// SplitShared returns the same bytes in two parts. The tail belongs to f.
	SplitShared(f *wire.Shared, epoch wire.Epoch) (head, tail []byte)

	// Decode reads back one frame that this codec has encoded, for the journal of fault tests.
	Decode(b []byte, f *wire.Frame) error
}

// ErrBye is returned by Codec.Login and Codec.Next when the client closed the connection in good
// order.
var ErrBye = errors.New("closed by the client")

// longAgo is a deadline in the past.
var longAgo = time.Unix(1, 0)
