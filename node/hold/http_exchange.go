package hold

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"imroute/node/internal/base/netconn"
)

// expectContinueTime is that of http.DefaultTransport.
const expectContinueTime = time.Second

// httpStream is a stream to the HTTP handler of an id, as an http.ClientConn sees it. That speaks the protocol, but
// does not report how far a failed request has come. So httpStream notes what has passed.
type httpStream struct {
	netconn.Stream
	exchange atomic.Pointer[exchange] // nil: the connection is idle, or has switched its protocol
	sawEOF   atomic.Bool              // the holder has closed the stream regularly
	open     context.Context          // until Close
	close    context.CancelFunc
}

// exchange is one attempt of a request.
type exchange struct {
	stream         *httpStream
	ctx            context.Context
	sent, answered atomic.Bool // some bytes were written, or read. An informational response counts
}

// newClientConn returns an HTTP/1.1 connection on a stream.
func newClientConn(stream netconn.Stream) (*httpStream, *http.ClientConn, error) {
	s := &httpStream{Stream: stream}
	s.open, s.close = context.WithCancel(context.Background())
	settings := http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) { return s, nil },
		Protocols:   new(http.Protocols), ExpectContinueTimeout: expectContinueTime,
		DisableCompression: true, // the handler sees only the caller's own Accept-Encoding
	}
	settings.Protocols.SetHTTP1(true)
	conn, err := settings.NewClientConn(s.open, "http", idHost+":80")
	return s, conn, err
}

// begin precedes a request.
func (s *httpStream) begin(ctx context.Context) *exchange {
	e := &exchange{stream: s, ctx: ctx}
	s.exchange.Store(e)
	return e
}

// wasDeclined reports whether the holder has closed the connection without calling its handler: see servedStream.incomplete.
func (e *exchange) wasDeclined() bool { return e.stream.sawEOF.Load() && !e.answered.Load() }

// mayHaveBegun reports whether the request of a failed exchange may have reached a handler.
func (e *exchange) mayHaveBegun() bool { return e.sent.Load() && !e.wasDeclined() }

func (s *httpStream) Read(b []byte) (int, error) {
	n, err := s.Stream.Read(b)
	if e := s.exchange.Load(); e != nil && n > 0 {
		e.answered.Store(true)
	}
	if err == io.EOF {
		s.sawEOF.Store(true)
	}
	return n, err
}

// Write leaves a failure during a request to the reader. The connection would otherwise close at once, and lose an
// early response, or the regular end which shows that the request has not begun.
func (s *httpStream) Write(b []byte) (int, error) {
	e := s.exchange.Load()
	if e == nil || s.open.Err() != nil {
		return s.Stream.Write(b)
	}
	e.sent.Store(true)
	n, err := s.Stream.Write(b)
	if err != nil {
		<-s.open.Done()
	}
	return n, err
}

// Close cuts the stream of a cancelled request. That ends the handler's context, even if it has not read the body.
func (s *httpStream) Close() error {
	defer s.close()
	if e := s.exchange.Load(); e != nil && e.ctx.Err() != nil {
		s.Abort()
	}
	return s.Stream.Close()
}
