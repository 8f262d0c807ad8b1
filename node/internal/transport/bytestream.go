package transport

import (
	"crypto/x509"
	"errors"
	"io"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/transport/wsconn"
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
		case netconn.Wrapper:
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
	return t.newBytes()
}

func (t *WebSocket) newBytes() *webSocketBytes { return &webSocketBytes{t, t.ws.Stream()} }

// webSocketBytes reports the errors of a wsconn.Stream as a codec does.
type webSocketBytes struct {
	*WebSocket
	in wsconn.Stream
}

var _ wire.LazyReader = (*webSocketBytes)(nil)

func (t *webSocketBytes) Reader() io.Reader { return t }

func (t *webSocketBytes) Read(b []byte) (int, error) {
	n, err := t.in.Read(b)
	return n, t.checked(err)
}

// ReadLazily implements wire.LazyReader.
func (t *webSocketBytes) ReadLazily(size int) (*wire.Buffer, int, error) {
	buf, n, err := t.in.ReadLazily(size)
	return buf, n, t.checked(err)
}

func (t *webSocketBytes) checked(err error) error {
	if err == nil || errors.Is(err, wsconn.ErrTextMessage) { // the client can still be told
		return err
	}
	return t.readFailed(err)
}
