package transport

import (
	"context"
	"io"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
)

// Protocol takes the place of a Codec where a protocol has packets and state of its own, so that
// frames cannot stand for them. It acts on what the client sends, and is told what the node has for
// the client. Admission, registration, the queue, the writer and the fence stay with the session.
//
// The methods up to Release are called one at a time, in the order in which they stand here. Only
// the first Await runs beside Start. The others may be called from any goroutine, with no lock of
// the session held, and must not block.
type Protocol interface {
	// Login reads what opens a session. The client is not authenticated yet.
	Login() error

	// Identify finds out who has logged in. A zero Expires means never.
	Identify(ctx context.Context) (auth.Identity, *wire.Error)

	// Limit is Codec.Limit.
	Limit(maxPayload int, room *wire.Room)

	// Start follows the registration, and welcomes the client.
	Start(ctx context.Context) *wire.Error

	// Await waits for a packet. It fails only if the connection does. Handle acts on the packet, and
	// returns why if the session must end. Handle may wait, which does not count as silence of the
	// client.
	Await() error
	Handle() *wire.Error

	// End says that the session is fenced, and returns the outbound messages that were never written. The node
	// still counts the session as a member of its topics.
	End(unwritten []Outbound)

	// Release frees the memory for reading. It may be called several times.
	Release()

	// Idle returns how long the client may be silent, or 0 for any time. It is called after Login,
	// with the session's lock held.
	Idle() time.Duration

	// Notice takes a frame that is no message: a result, a state, a goaway. It returns false if there
	// is no room. f is valid during the call only.
	Notice(f *wire.Frame) bool

	// Accept and AcceptShared turn a message into a parcel for this client, or return why the client
	// does not get it. m is valid during the call only.
	Accept(m *wire.Forward) (Parcel, wire.Code)
	AcceptShared(f *wire.Shared) (Parcel, wire.Code)

	// AppendKick appends the packet that stands for a kick frame, if there is one.
	AppendKick(dst []byte, f *wire.Frame) []byte

	// Claimed returns the id that the login names, before that is checked. namedBy returns whom a token
	// names, or nobody.
	Claimed(namedBy func(token string) wire.ClientID) wire.ClientID
	// Terms returns nil until the client is welcome. The caller must not change the Will.
	Terms() *Terms
	// OwnTopics returns the subscriptions that the protocol serves without the router.
	OwnTopics() []string
	// HidesRefusal reports whether the client is not told that a message was refused.
	HidesRefusal(ack wire.AckMode) bool
}

// ByteStream is a Transport whose client sends a stream of bytes.
type ByteStream interface {
	Transport

	// Reader returns the client's bytes, if possible as a wire.LazyReader. Call it once.
	Reader() io.Reader

	// Certificate returns who the client is by its verified TLS certificate, and until when.
	Certificate() (name string, expires time.Time, ok bool)

	// KeepAlive makes the system probe the connection while it is silent.
	KeepAlive()

	// HoldOpen is for a client that will answer many packets before it reads the last one. Linger then
	// leaves both directions open while the client talks, because a proxy may close both when one
	// ends, and the client would fail to write. Only the read goroutine may call it.
	HoldOpen()
}

// Outbound is a message for one client that is encoded only right before it is written. So a protocol
// can number its messages in the order of writing, and hold them back while the client has too many.
type Outbound interface {
	// Append encodes the message after dst, and returns wire.None. With wire.Overloaded the outbound message and
	// all later ones wait for ProtocolSession.Resume. Any other code drops the outbound message.
	//
	// Append runs with the session's lock held, and must not call the ProtocolSession.
	Append(dst []byte) ([]byte, wire.Code)

	// Tail returns the end of the message that Append leaves out, or nil. Only a parcel whose Size is
	// over LargestCopy may have one.
	Tail() []byte
}

// Addressed is a Outbound that can name its topic for operators. Target runs like Append.
type Addressed interface {
	Target() string
}

// Windowed is a Protocol that limits the messages in flight.
type Windowed interface {
	// FixedWindow reports whether the client or the operator has set that limit. It runs like Outbound.Append.
	FixedWindow() bool
}

// Parcel is an outbound message with the rules for its way through the session's queue. With more than four fields,
// Go would no longer keep it in registers, which slows down every broadcast.
type Parcel struct {
	Outbound Outbound
	Size     int // estimates the bytes that the outbound message holds, and those that it appends
	Room     Room
	Confirm  Confirm
}

// Room says how full the queue may be for a parcel to enter.
type Room uint8

const (
	// Usual is the room that all messages have.
	Usual Room = iota
	// Spare takes nothing from the reserve. It is for senders that can wait for ProtocolSession.Drained.
	Spare
	// Ample is for messages that must not be dropped. If even this room is full, the session ends.
	Ample
	// Wide is half of Ample, and never ends the session.
	Wide
)

// Confirm says when a sender that waits for an outcome is told `delivered`.
type Confirm uint8

const (
	WhenWritten Confirm = iota
	WhenAcked           // see ProtocolSession.Acked
	WhenQueued
	WhenRead // only for a client with a codec: it has sent a receipt
)

// ProtocolSession is a session as its Protocol sees it. Its methods do not wait, unless they say so.
type ProtocolSession interface {
	// These are the methods of gateway.Session.
	Client() wire.ClientID
	Epoch() wire.Epoch
	Grants() *auth.Grants
	Close(code wire.Code, text string)
	CloseCode() wire.Code
	Fenced() <-chan struct{}
	Drained() <-chan struct{}

	// Rest says that the client will probably be silent for a while. The next Await then runs on a new
	// goroutine, whose stack is small again. Only Handle may call it.
	Rest()

	// Verify checks a login token. Development mode ignores a token that is not the cluster's: the
	// result is then an empty identity and no error. Only Identify may call it.
	Verify(token string) (auth.Identity, *wire.Error)

	// Reply queues a copy of a packet that is no message. It needs no lease, and is written before
	// all outbound messages that are still to be encoded. It may write on the caller's goroutine, but never waits.
	Reply(packet []byte)

	// Post queues a message for which nobody awaits an outcome. It returns wire.None, or
	// wire.Overloaded without room, or wire.NotOwner if the session ends. from is for operators.
	Post(p Parcel, from string) wire.Code

	// Resume says that an outbound message that had to wait may now be written.
	Resume()

	// Acked says that the client has acknowledged a message with WhenAcked.
	Acked(id wire.MessageID)

	// Charge counts a message of size bytes that the client has sent. Pace does the same for a packet
	// that is no message. Both wait until the limits of the client and its tenant allow it. Only
	// Handle may call them.
	Charge(size int)
	Pace()

	// Send and Watch are those of gateway.Backend. Results come as notices. They must be called one at
	// a time, between Start and End.
	Send(f *wire.Frame)
	Watch(f *wire.Frame)
}
