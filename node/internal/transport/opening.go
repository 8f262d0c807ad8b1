package transport

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"imroute/mesh/wire"
)

// Many clients say no more than "connection lost" when they are at the wrong port, or wrong about TLS.
// So the node names the mistake, which it can tell from the first bytes.

// Dialect is what a connection's first bytes look like.
type Dialect uint8

const (
	unknown Dialect = iota
	SpeaksBinary
	SpeaksHTTP
	SpeaksMQTT
	speaksTLS
	speaksProxy
)

// mistakes describe a client that speaks a dialect at the port of another one.
var mistakes = map[Dialect]mistake{
	SpeaksBinary: "the client speaks the SDKs' binary protocol, which belongs at the address of --client",
	SpeaksHTTP:   "the client speaks HTTP or WebSocket, which belong at the address of --client-ws, or of a ws:// listener",
	SpeaksMQTT:   "the client speaks MQTT over TCP, which belongs at the address of --mqtt",
	speaksTLS:    "the client speaks TLS, and this port has none: see --client-cert",
	speaksProxy:  "the peer sends a header of the PROXY protocol, and is not in --trusted-proxies",
}

// dialectOf looks at one byte or more.
func dialectOf(first []byte) Dialect {
	switch {
	case bytes.HasPrefix(first, []byte("PROXY")), bytes.HasPrefix(first, []byte("\r\n\r\n\x00")):
		return speaksProxy
	case first[0] == 0x00: // of the login's length
		return SpeaksBinary
	case first[0] == 0x10: // CONNECT
		return SpeaksMQTT
	case first[0] == 0x16: // a record of the handshake
		return speaksTLS
	case first[0] == 'G': // GET
		return SpeaksHTTP
	}
	return unknown
}

// mistake is an error of a client that has not said a word of the expected dialect.
type mistake string

// Error begins as that of any malformed frame, by which imctl recognises the client port.
func (m mistake) Error() string { return wire.ErrMalformed.Error() + ": " + string(m) }

func (m mistake) Unwrap() error { return wire.ErrMalformed }

// opening checks the beginning of a connection.
type opening struct {
	want Dialect // unknown: the beginning is over
}

// check takes the result of a read, and returns the client's mistake or "".
func (o *opening) check(got []byte, err error) mistake {
	if len(got) == 0 {
		return explainHandshake(err)
	}
	spoken, want := dialectOf(got), o.want
	o.want = unknown
	if spoken == want {
		return ""
	}
	return mistakes[spoken]
}

// explainHandshake returns the mistake for a failed TLS handshake, and "" for any other error.
func explainHandshake(err error) mistake {
	if header, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		if dialectOf(header.RecordHeader[:]) == speaksProxy {
			return mistakes[speaksProxy]
		}
		return "the client speaks no TLS, and this port needs it"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return mistake(fmt.Sprintf("the client's certificate is refused: %v", err))
	}
	if alert, ok := errors.AsType[*net.OpError](err); ok && (alert.Op == "remote error" || alert.Op == "local error") {
		return mistake(fmt.Sprintf("the TLS handshake has failed, maybe because the client does not trust the node's certificate: %v", err))
	}
	if err != nil && strings.HasPrefix(err.Error(), "tls: ") { // such as no common cipher or version, for which there is no type
		return mistake(fmt.Sprintf("the TLS handshake has failed: %v", err))
	}
	return ""
}

// Expect returns a reader of r that fails with a clear wire.ErrMalformed if the client speaks another
// dialect, or fails at TLS. It is a wire.LazyReader if r is one.
func Expect(want Dialect, r io.Reader) io.Reader {
	checked := expecting{opening{want}, r}
	if lazy, ok := r.(wire.LazyReader); ok {
		return &expectingLazily{checked, lazy}
	}
	return &checked
}

type expecting struct {
	opening
	from io.Reader
}

func (e *expecting) Read(b []byte) (int, error) {
	n, err := e.from.Read(b)
	if e.want == unknown {
		return n, err
	}
	if wrong := e.check(b[:n], err); wrong != "" {
		return 0, wrong
	}
	return n, err
}

type expectingLazily struct {
	expecting
	lazy wire.LazyReader
}

var _ wire.LazyReader = (*expectingLazily)(nil)

func (e *expectingLazily) ReadLazily(size int) (*wire.Buffer, int, error) {
	return e.checked(e.lazy.ReadLazily(size))
}

// checked is a function of its own for the reason given at lazyReader.heard.
func (e *expectingLazily) checked(buf *wire.Buffer, n int, err error) (*wire.Buffer, int, error) {
	if e.want == unknown || err != nil {
		return buf, n, err
	}
	if wrong := e.check(buf.B[:n], nil); wrong != "" {
		buf.Release()
		return nil, 0, wrong
	}
	return buf, n, nil
}
