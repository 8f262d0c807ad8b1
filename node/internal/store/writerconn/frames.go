package writerconn

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// A connection carries frames in both directions. A frame is a length of four bytes, a type, and:
//
//	hello   CBOR: connHello to the writer, connWelcome back
//	op      number of the op, eight bytes · a change as package store encodes it
//	answer  number of the op, eight bytes · code, two bytes · seq and at, eight bytes each
//	refusal number of the op, eight bytes · why the database rejected it
//	change  a change as package store encodes it
//	space   one byte: 1 if the node's disk has space for more messages
//	alive   nothing; from the writer, see Silence
//
// A node says which changes it needs. All numbers have eight bytes:
//
//	want      interest · since · when; see want
//	unwant    interest
//	only      nothing; from now on, the writer may leave out other changes
//	progress  at · confirmed · now; from the writer, see progress
//
// A connection that begins with one of the following frames carries no ops, but one backup:
//
//	backup   CBOR: careResult comes back, and then the backup
//	restore  the size follows in such a frame, and then the backup; CBOR: careResult comes back
const (
	frameHello  byte = 1
	frameOp     byte = 2
	frameAnswer byte = 3
	frameChange byte = 4
	frameSpace  byte = 5
	frameAlive  byte = 6

	frameBackup  byte = 7
	frameRestore byte = 8

	frameRefusal byte = 9

	frameWant     byte = 10
	frameUnwant   byte = 11
	frameOnly     byte = 12
	frameProgress byte = 13
)

// connHello is the first frame of a node.
type connHello struct {
	Position store.At `cbor:"1,keyasint,omitempty"` // the last change that the node has
	// The node had clients before the first change.
	All bool `cbor:"2,keyasint,omitempty"`
}

// connWelcome is the first frame of the writer. Another node names the leader that it knows, and
// ends the connection.
type connWelcome struct {
	Leader   wire.NodeID `cbor:"1,keyasint,omitempty"`
	Position store.At    `cbor:"2,keyasint,omitempty"` // the changes behind it follow
	// Why this node cannot store messages in its database, in words for clients.
	Cause string `cbor:"3,keyasint,omitempty"`
}

// answered is an answer to an op.
type answered struct {
	ref uint64
	store.Answer
}

// MaxPayload is the largest payload of a stored message. It must fit an answer between nodes.
const MaxPayload = 1 << 20

// maxFrame bounds what a peer can make this node allocate: the largest op, which is a retained
// or queued message of 16 MiB with its topic and properties.
const maxFrame = 17 << 20

// writeWait bounds a write without progress, and the writer's wait for a hello.
const writeWait = 10 * time.Second

// progressConn is a connection whose writes time out only without progress.
type progressConn struct{ net.Conn }

func (p progressConn) Write(b []byte) (total int, err error) {
	for {
		_ = p.SetWriteDeadline(time.Now().Add(writeWait))
		n, err := p.Conn.Write(b[total:])
		total += n
		if n == 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return total, err
		}
	}
}

// sendFrame writes v as CBOR, and flushes w.
func sendFrame(w *bufio.Writer, kind byte, v any) error {
	b, err := wire.Marshal(v)
	if err != nil {
		return err
	}
	return cmp.Or(writeBlock(w, kind, b), w.Flush())
}

// beginFrame starts a frame in the buffer of w. The caller appends the rest, and calls endFrame.
func beginFrame(w *bufio.Writer, kind byte) []byte {
	return append(w.AvailableBuffer(), 0, 0, 0, 0, kind)
}

func endFrame(w *bufio.Writer, frame []byte) error {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, err := w.Write(frame)
	return err
}

func writeBlock(w *bufio.Writer, kind byte, b []byte) error {
	return endFrame(w, append(beginFrame(w, kind), b...))
}

func writeChange(w *bufio.Writer, c *store.Change) error {
	return endFrame(w, c.AppendTo(beginFrame(w, frameChange)))
}

func writeOp(w *bufio.Writer, ref uint64, op *store.Op) error {
	// An op is a change without a number, so the number of the op stands in its place.
	c := store.Change{At: store.At(ref), Op: *op}
	return endFrame(w, c.AppendTo(beginFrame(w, frameOp)))
}

func writeAnswer(w *bufio.Writer, a *answered) error {
	n := binary.BigEndian
	b := n.AppendUint16(n.AppendUint64(beginFrame(w, frameAnswer), a.ref), uint16(a.Code))
	return endFrame(w, n.AppendUint64(n.AppendUint64(b, uint64(a.Seq)), uint64(a.At)))
}

// readAny reads one frame. The body is valid until the next read.
func readAny(r *bufio.Reader) (kind byte, body []byte, err error) {
	b, err := r.Peek(4)
	if err != nil {
		return 0, nil, err
	}
	n := 4 + int64(binary.BigEndian.Uint32(b))
	switch {
	case n == 4 || n > maxFrame:
		return 0, nil, fmt.Errorf("a frame of %d bytes", n)
	case n > int64(r.Size()):
		b = make([]byte, n)
		_, err = io.ReadFull(r, b)
	default:
		b, err = r.Peek(int(n))
		_, _ = r.Discard(len(b)) // they are in the buffer
	}
	if err != nil {
		return 0, nil, err
	}
	return b[4], b[5:], nil
}

func readFrame(r *bufio.Reader, want byte, v any) error {
	kind, body, err := readAny(r)
	if err == nil && kind != want {
		err = fmt.Errorf("a frame of type %d, want %d", kind, want)
	}
	if err != nil {
		return err
	}
	return wire.Unmarshal(body, v)
}

// readOp reads what writeOp wrote.
func readOp(body []byte) (ref uint64, op store.Op, err error) {
	var c store.Change
	err = c.UnmarshalBinary(body)
	return uint64(c.At), c.Op, err
}

func readAnswer(b []byte) (a answered, err error) {
	if len(b) != 26 {
		return a, fmt.Errorf("an answer of %d bytes", len(b))
	}
	n := binary.BigEndian.Uint64
	return answered{n(b), store.Answer{Code: wire.Code(binary.BigEndian.Uint16(b[8:])), Seq: store.Seq(n(b[10:])), At: store.At(n(b[18:]))}}, nil
}
