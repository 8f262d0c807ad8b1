package hold

import (
	"context"
	"net"

	"imroute/mesh/wire"
	"imroute/node/internal/base/netconn"
)

// Listener passes the streams that callers open to an id to a server, such as a gRPC server. Its Serve method is for
// Handler.Stream. The zero value is not ready: see NewListener.
type Listener struct {
	id      wire.ClientID
	streams chan net.Conn
	open    context.Context // until Close
	close   context.CancelFunc
}

// NewListener returns a Listener. The id is only for Addr.
func NewListener(id string) *Listener {
	l := &Listener{id: wire.ClientID{ID: id}, streams: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(context.Background())
	return l
}

// Serve hands a stream to Accept. It returns when the server has closed the stream, or ctx ends.
func (l *Listener) Serve(ctx context.Context, c net.Conn) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	var accepted net.Conn = &served{c, end}
	stream, isStream := c.(netconn.Stream) // the program may have wrapped it
	if isStream {
		accepted = &servedWhole{stream, end}
	}
	select {
	case l.streams <- accepted:
		<-ctx.Done()
	case <-l.open.Done():
		if isStream { // no server has seen it, so it must not look like an empty answer
			stream.Abort()
		}
	case <-ctx.Done():
	}
}

// Accept returns the next stream, which has CloseWrite and Abort as in Handler.Stream.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.streams:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// Close ends Accept. Streams that it returned stay open.
func (l *Listener) Close() error {
	l.close()
	return nil
}

// Addr returns the id.
func (l *Listener) Addr() net.Addr { return idAddr(l.id) }

type idAddr wire.ClientID

func (idAddr) Network() string  { return "imroute" }
func (a idAddr) String() string { return a.ID }

type served struct {
	net.Conn
	end context.CancelFunc
}

func (s *served) Close() error {
	defer s.end()
	return s.Conn.Close()
}

// servedWhole is served with the further methods of a stream.
type servedWhole struct {
	netconn.Stream
	end context.CancelFunc
}

func (s *servedWhole) Close() error {
	defer s.end()
	return s.Stream.Close()
}

func (s *servedWhole) Abort() {
	defer s.end()
	s.Stream.Abort()
}
