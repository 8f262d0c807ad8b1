package lane

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"imroute/mesh/wire"
)

// Errors of a Session. Attach wraps the errors that end a stream.
var (
	ErrOverloaded = errors.New("lane: queue is full")
	ErrClosed     = errors.New("lane: session is closed")
	ErrTooLarge   = errors.New("lane: message exceeds the size limit")
	ErrMalformed  = errors.New("lane: malformed stream")
	ErrSuperseded = errors.New("lane: a newer stream took over")
	ErrStatusFull = errors.New("lane: the peer does not read its statuses")
)

// Handler receives what a lane brings. The session makes one call at a time, in order. Calls come
// from the goroutine of Attach; Lost and Acked also come from Close. A Handler must not block, and
// must not call Attach or Close. It may call Send and Say. A Forward is valid only during
// the call: clone it to keep it.
type Handler interface {
	// Message offers a message. Code zero accepts: from now on this node is responsible for the
	// message. Any other code refuses, and the peer gets Status{Seq, Ref, code, index, text}. Only
	// wire.Refused may have a text: see wire.Status.
	Message(s *Session, seq uint64, m *wire.Forward) (code wire.Code, index uint64, text string)
	// Status brings a refusal (st.Seq is not 0, and m is the refused message), or a late result (m
	// is nil).
	Status(s *Session, st wire.Status, m *wire.Forward)
	// Handled follows a batch of Message and Status calls, before the lane waits for more.
	Handled(s *Session)
	// Acked reports that the peer has accepted or refused every message up to upto. Refusals came
	// first.
	Acked(s *Session, upto uint64)
	// Lost reports a message whose fate nobody will learn: the peer's session ended, or this one.
	// The calls come in order. If it was not sent, the peer has never had it.
	Lost(s *Session, seq uint64, m *wire.Forward, sent bool)
	// PeerRestarted follows the Lost calls. No ref given to the former peer session will be
	// answered, unless a Resender has kept its message.
	PeerRestarted(s *Session)
	// Clock returns the time on a clock that goes on while the machine sleeps. It may be called while a lock is held.
	Clock() time.Duration
}

// Stream is what a Session speaks over, for example a QUIC stream. Close must end both directions.
// A deadline in the past must end a Read or Write in progress.
type Stream interface {
	io.Reader
	io.Writer
	io.Closer
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

const (
	defaultQueueBytes = 8 << 20
	maxChunkBytes     = 64 << 10
	helloWait         = 10 * time.Second      // limit for the exchange of hellos
	ackDelay          = 10 * time.Millisecond // an ack waits this long for something to travel with
)

const (
	highestPayload = 16 << 20 // that any node may allow
	// besidePayload is the room for the topic and the properties of a message with the largest payload.
	besidePayload = 256 << 10
	// maxMessage is the largest record that a Session reads. Its own MaxPayload does not count: a peer
	// with a higher one would repeat the refused record on each new stream, and block the lane.
	maxMessage = highestPayload + besidePayload + wire.MaxHeader
	// queuedLargest messages of the largest size fit into the queue. A publish has a copy for each share.
	queuedLargest = 4
)

// Config of a Session.
type Config struct {
	Peer       wire.NodeID  // node on the other side
	Lane       int          // number of the lane, for logs
	Handler    Handler      // required
	Group      *Group       // of the lanes to this peer; nil: it is the only one
	MaxPayload int          // largest payload that Send takes, in bytes; 0 means wire.MaxPayload
	QueueBytes int          // limit for unacknowledged messages in encoded bytes; 0 means 8 MiB, or four of the largest
	Logger     *slog.Logger // nil: no logs
}

// complete sets defaults and checks the fields.
func (c *Config) complete() error {
	c.MaxPayload = cmp.Or(c.MaxPayload, wire.MaxPayload)
	c.QueueBytes = cmp.Or(c.QueueBytes, max(defaultQueueBytes, queuedLargest*(c.MaxPayload+besidePayload)))
	c.Group = cmp.Or(c.Group, new(Group))
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	switch {
	case c.Handler == nil:
		return errors.New("lane: Config.Handler is missing")
	case c.MaxPayload < 0 || c.MaxPayload > highestPayload:
		return fmt.Errorf("lane: Config.MaxPayload is %d: want 1 to %d", c.MaxPayload, highestPayload)
	}
	return nil
}

// Stats holds a Session's counters. Bytes are encoded sizes.
type Stats struct {
	QueuedBytes int    // messages queued or unacknowledged
	StatusBytes int    // statuses queued or unacknowledged
	LastSeq     uint64 // highest message that Send queued
	AckedSeq    uint64 // highest message that the peer acknowledged

	Short       uint64 // messages sent in the short form, see Context
	StatusDrops uint64 // late results dropped because twice QueueBytes were waiting
}
