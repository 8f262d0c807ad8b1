package mesh

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/wire"
)

// OpenStream asks a member for a stream of bytes between two programs. The member's Config.Stream
// decides about req, which has at most maxHello bytes. ctx counts for the opening only.
//
// The net.Conn also has the methods CloseWrite, Abort and Ended: see byteStream. Errors are those of Call.
func (m *Mesh) OpenStream(ctx context.Context, to wire.NodeID, req []byte) (net.Conn, error) {
	return m.openBytes(ctx, to, req, false)
}

// OpenOwnStream is OpenStream for the node's own short exchanges. They have a connection to themselves, so
// the streams of programs can use up neither their number nor their flow control.
func (m *Mesh) OpenOwnStream(ctx context.Context, to wire.NodeID, req []byte) (net.Conn, error) {
	return m.openBytes(ctx, to, req, true)
}

func (m *Mesh) openBytes(ctx context.Context, to wire.NodeID, req []byte, own bool) (net.Conn, error) {
	p, err := m.memberOrErr(to)
	if err != nil {
		return nil, err
	}
	d := &p.onDemand[kindBytes-kinds]
	if own {
		d = &p.ownBytes
	}
	if _, err := p.slots[kindData].get(ctx); err != nil { // without it, the peer would allow few streams: see configFor
		return nil, m.callFailed(ctx, to, false, err)
	}
	l, st, err := p.openOnDemand(ctx, d, kindBytes)
	if errors.Is(err, errNoStream) {
		return nil, err
	}
	if err != nil {
		return nil, m.callFailed(ctx, to, false, err)
	}
	s := newByteStream(l.conn, st, l.credits, acceptanceSize, m.self, to)
	if err := s.ask(ctx, req); err != nil {
		if refused, ok := errors.AsType[*wire.Error](err); ok {
			return nil, refused
		}
		return nil, m.callFailed(ctx, to, true, err)
	}
	return s, nil
}

// acceptanceSize is the length of the answer that accepts a stream: a code and an empty block.
const acceptanceSize = 2 + 4

// ask is askStream for a stream between programs.
func (s *byteStream) ask(ctx context.Context, req []byte) error {
	if err := askStream(ctx, s.st, streamBytes, req); err != nil {
		s.Abort()
		return err
	}
	s.onAccepted()
	return nil
}

// acceptBytes is newByteStream for the side that has read the request.
func acceptBytes(conn *quic.Conn, st *quic.Stream, c *credits, head int, local, remote wire.NodeID) *byteStream {
	s := newByteStream(conn, st, c, head, local, remote)
	s.onAccepted()
	return s
}

// streamWait is how long a new stream waits for one that has just ended to give its place back.
const streamWait = 2 * time.Second

// errNoStream means that a connection has as many streams as its acceptor's Config.MaxStreams allows.
var errNoStream = wire.Errorf(wire.Overloaded,
	"all streams between these two processes are in use: close some, or raise --max-program-streams (Config.MaxProgramStreams) of the nodes")

// openSoon opens a stream on a connection whose streams may stay open for long. Without a limit on
// the wait, one stream too many would hang.
func openSoon(ctx context.Context, conn *quic.Conn) (*quic.Stream, error) {
	soon, cancel := context.WithTimeout(ctx, streamWait)
	defer cancel()
	st, err := conn.OpenStreamSync(soon)
	if err != nil && soon.Err() != nil && ctx.Err() == nil {
		return nil, errNoStream
	}
	return st, err
}

// onDemand is a connection that this node dials when it needs one.
type onDemand struct {
	lock chan struct{} // guards link, while it may take long to dial; capacity 1
	link *link
}

func (p *peer) openOnDemand(ctx context.Context, d *onDemand, kind connKind) (*link, *quic.Stream, error) {
	l, err := p.dialOnDemand(ctx, d, kind)
	if err != nil {
		return nil, nil, err
	}
	st, err := openSoon(ctx, l.conn)
	return l, st, err
}

// dialOnDemand returns the connection of d to a peer. It dials one of the kind if there is none.
func (p *peer) dialOnDemand(ctx context.Context, d *onDemand, kind connKind) (*link, error) {
	select {
	case d.lock <- struct{}{}:
		defer func() { <-d.lock }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if l := d.link; l != nil && l.conn.Context().Err() == nil {
		return l, nil
	}
	l, err := p.dialLikeData(ctx, kind)
	if err != nil {
		return nil, err
	}
	d.link = l
	if !p.m.spawn(func() { l.serveOnDemand(p) }) {
		return nil, ErrClosed
	}
	return l, nil
}

// dialLikeData dials a connection without slot, which takes the same way as the data connection.
func (p *peer) dialLikeData(ctx context.Context, kind connKind) (*link, error) {
	mine := p.m.hello(p.id, false)
	if relay := p.relay(); relay != 0 {
		return p.m.dialThrough(ctx, kind, p.id, relay, mine)
	}
	addr, _ := p.m.cfg.Directory.Addr(p.id) // a removed member refuses the connection
	return p.m.dial(ctx, kind, p.id, addr, mine)
}

// serveOnDemand serves a connection without slot until it ends, at the latest with the peer.
func (l *link) serveOnDemand(p *peer) {
	defer context.AfterFunc(p.ctx, func() { _ = l.conn.CloseWithError(closeBye, "") })()
	if l.kind == kindHistory && l.dialled && l.relay() != 0 { // the streams of programs could not be resumed
		p.m.spawn(func() { l.endWithDetour(p) })
	}
	l.acceptStreams(p)
}

// askStream sends a request for a kind of stream and waits for the answer. After an error the
// stream has ended. A refusal is a *wire.Error.
func askStream(ctx context.Context, st *quic.Stream, kind byte, req []byte) error {
	stop := context.AfterFunc(ctx, func() { resetStream(st) })
	err := writeBlock(st, req, kind)
	if err == nil {
		_, err = readAnswer(st, maxHello)
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		resetStream(st)
	}
	return err
}

// answerBytes answers a request for a stream of bytes. The stream has a deadline for the request. If the request is
// accepted, asConn wraps the stream, and gets the number of bytes that have been read from it.
func answerBytes(st *quic.Stream, asConn func(head int) net.Conn, take Take) {
	req, err := readBlock(st, maxHello)
	if err != nil {
		resetStream(st)
		return
	}
	serve, err := take(req)
	if err != nil {
		if writeAnswer(st, nil, err) {
			_ = st.Close()
			st.CancelRead(0)
		}
		return
	}
	conn := asConn(1 + 4 + len(req))
	writeAnswer(st, nil, nil) // if that fails, serve notices at once, and ends what it has opened
	st.SetReliableBoundary()  // an abort must not overtake the answer, or the caller would offer the stream to the next holder
	_ = st.SetDeadline(time.Time{})
	serve(conn)
}
