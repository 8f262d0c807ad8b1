package front

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/seam"
)

// Certificate implements ByteStream. The name is the subject's common name.
// The node uses Certificates. This method stays for programs written against a release.
func (s *Stream) Certificate() (name string, expires time.Time, ok bool) {
	chains := s.chains()
	if len(chains) == 0 {
		return "", time.Time{}, false
	}
	leaf := chains[0][0]
	return leaf.Subject.CommonName, leaf.NotAfter, true
}

// Certificates returns the verified chains of a client's TLS certificate, if it has one.
func Certificates(stream ByteStream) [][]*x509.Certificate {
	if s, ok := stream.(layered); ok {
		return s.base().chains()
	}
	return nil
}

func (s *Stream) chains() [][]*x509.Certificate {
	if s.plain() {
		return nil
	}
	return s.tls.ConnectionState().VerifiedChains
}

var _ ByteStream = (*Stream)(nil)

// KeepAlive implements ByteStream, with the intervals of package net.
func (s *Stream) KeepAlive() {
	conn := s.raw.Conn
	for {
		switch c := conn.(type) {
		case *net.TCPConn:
			_ = c.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true}) // fails only for a closed socket
			return
		case seam.Wrapper:
			conn = c.NetConn()
		default:
			return
		}
	}
}

// HoldOpen implements ByteStream. A WebSocket needs nothing, since its closing handshake waits for
// the client.
func (s *Stream) HoldOpen() { s.raw.held = true }

// heldPauses limits the time that a stream is held open, as a multiple of the pause that ends it.
const heldPauses = 5

// outlastTalk drops the client's bytes until it closes the connection or pauses.
func (s *Stream) outlastTalk(pause time.Duration) {
	var dropped [512]byte
	end := time.Now().Add(heldPauses * pause)
	for left := lingerBytes; left > 0 && time.Now().Before(end); {
		_ = s.raw.SetReadDeadline(time.Now().Add(pause))
		n, err := s.raw.Read(dropped[:])
		if err != nil {
			return
		}
		left -= n
	}
}

// Bytes makes t a ByteStream: it writes binary messages, and reads across their boundaries.
func (t *WebSocket) Bytes() ByteStream {
	t.binary = true
	return &webSocketBytes{WebSocket: t}
}

type webSocketBytes struct {
	*WebSocket
	whole []byte // what is left of a message that came in one piece
	large bool   // a message is being read from t.ws
}

func (t *webSocketBytes) Reader() io.Reader { return t }

var errTextMessage = fmt.Errorf("%w: a WebSocket text message, where binary ones are required", wire.ErrMalformed)

// await waits until a message has begun.
func (t *webSocketBytes) await() error {
	for len(t.whole) == 0 && !t.large {
		t.whole = nil // an idle connection must not keep the buffer alive
		m, err := t.ws.Next()
		if err != nil {
			return t.readFailed(err)
		}
		if m.Text {
			return errTextMessage
		}
		t.whole, t.large = m.Whole, m.Whole == nil
	}
	return nil
}

// read returns no bytes and no error at the end of a large message.
func (t *webSocketBytes) read(b []byte) (int, error) {
	if !t.large {
		n := copy(b, t.whole)
		t.whole = t.whole[n:]
		return n, nil
	}
	n, err := t.ws.Read(b)
	if errors.Is(err, io.EOF) {
		t.large = false
		return n, nil
	}
	if err != nil {
		return n, t.readFailed(err)
	}
	return n, nil
}

func (t *webSocketBytes) Read(b []byte) (n int, err error) {
	for n == 0 && err == nil && len(b) > 0 {
		if err = t.await(); err == nil {
			n, err = t.read(b)
		}
	}
	return n, err
}

var _ wire.LazyReader = (*webSocketBytes)(nil)

// ReadLazily implements wire.LazyReader.
func (t *webSocketBytes) ReadLazily(size int) (*wire.Buffer, int, error) {
	for {
		if err := t.await(); err != nil {
			return nil, 0, err
		}
		buf := wire.GetBuffer(size)
		n, err := t.read(buf.B)
		if n > 0 {
			return buf, n, nil
		}
		buf.Release()
		if err != nil {
			return nil, 0, err
		}
	}
}
