package mesh

import (
	"bufio"
	"encoding/binary"
	"io"
	"sync"

	"github.com/quic-go/quic-go"
)

// QUIC's own flow control cannot both bound the memory of a connection and keep its streams independent. If the
// connection's window is smaller than the sum of the streams' windows, unread streams stop all others. If it is not,
// each of 10,000 streams may buffer megabytes, because quic-go lets every window grow. So the reader of a stream
// between programs gives the writer credit, and QUIC's windows are large enough not to matter.
//
// Invariant: a stream's unread bytes never exceed its window. Every stream has baseWindow, whatever the others do, and
// all windows of a connection together exceed that by at most sharedWindow.
const (
	baseWindow   = 32 << 10
	sharedWindow = 256 << 20
	// A stream gets at most this fraction of the unused part of sharedWindow. So the largest window is 4 MiB, and
	// streams that were read quickly and then stall leave something for later ones.
	shareDivisor = 64
)

// creditEnd in place of an offset says that the reader has read the whole stream, or will read no more.
const creditEnd = 0

// credits carries the credit for all streams of one connection. Each side writes its grants to a unidirectional stream,
// which the other side always reads. A grant is two uvarints: a stream's id, and the offset up to which it may be written.
type credits struct {
	conn *quic.Conn

	writing sync.Mutex // guards out
	out     *quic.SendStream

	mu      sync.Mutex
	streams map[quic.StreamID]*byteStream // until they have ended
	spare   int64                         // of sharedWindow
}

// newCredits ends the connection and returns nil if the peer takes no credit, because nothing else bounds its streams.
func newCredits(conn *quic.Conn) *credits {
	out, err := conn.OpenUniStream()
	if err != nil {
		_ = conn.CloseWithError(closeProtocol, "no stream for credit is allowed")
		return nil
	}
	out.SetPriority(0, false)
	return &credits{conn: conn, out: out, streams: map[quic.StreamID]*byteStream{}, spare: sharedWindow}
}

// run applies the peer's grants until the connection ends.
func (c *credits) run() {
	in, err := c.conn.AcceptUniStream(c.conn.Context())
	if err != nil {
		return
	}
	readGrants(bufio.NewReader(in), func(id quic.StreamID, offset int64) {
		c.mu.Lock()
		s := c.streams[id]
		c.mu.Unlock()
		if s != nil {
			s.onGrant(offset)
		}
	})
	_ = c.conn.CloseWithError(closeProtocol, "the stream of credit has ended") // usually the connection has ended first
}

// readGrants returns at the first error.
func readGrants(r io.ByteReader, apply func(id quic.StreamID, offset int64)) {
	for {
		id, err := binary.ReadUvarint(r)
		if err != nil {
			return
		}
		offset, err := binary.ReadUvarint(r)
		if err != nil || int64(id|offset) < 0 {
			return
		}
		apply(quic.StreamID(id), int64(offset))
	}
}

func appendGrant(b []byte, id quic.StreamID, offset int64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(id)), uint64(offset))
}

// grant does not wait for a congested connection, unless the peer has stopped reading grants.
func (c *credits) grant(id quic.StreamID, offset int64) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if b := appendGrant(nil, id, offset); c.out.TryWriteAll(b) != nil {
		_, _ = c.out.Write(b) // fails only when the connection has ended
	}
}

// resize returns the window of a stream that has one size and wants another. A window shrinks by at most half, because
// the writer may still have credit for the other half.
func (c *credits) resize(has, wants int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spare += has - baseWindow
	window := max(min(wants, baseWindow+c.spare/shareDivisor), has/2, baseWindow)
	c.spare -= window - baseWindow
	return window
}

// release takes back the window of a stream that will receive nothing more.
func (c *credits) release(window int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spare += window - baseWindow
}

func (c *credits) add(s *byteStream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams[s.st.StreamID()] = s
}

func (c *credits) remove(s *byteStream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.streams, s.st.StreamID())
}

func (c *credits) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.streams)
}
