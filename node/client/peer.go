package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"

	"imroute/mesh/wire"
)

// Peer classifies the server that accepted a connection but did not answer the login as a node.
type Peer uint8

const (
	PeerNode Peer = iota // a node, or nothing is known
	PeerMute             // it closed the connection without an answer
	// It is not a client port, but for example the admin API, or a port without TLS.
	PeerForeign
	PeerUntrusted // its certificate is not valid for this client
)

// foreignError is the error of a dial to something other than a client port.
type foreignError struct{ text string }

func (e *foreignError) Error() string { return e.text }

// dialEnding turns the error of a dial into an ending.
func dialEnding(a address, err error) *ending {
	e := &ending{code: wire.ConnectionLost, text: err.Error()}
	var foreign *foreignError
	var record tls.RecordHeaderError
	var cert *tls.CertificateVerificationError
	var unknown x509.UnknownAuthorityError
	switch {
	case errors.As(err, &cert), errors.As(err, &unknown):
		e.peer = PeerUntrusted
	case errors.As(err, &foreign):
		e.peer, e.text = PeerForeign, foreign.text
	case errors.As(err, &record), errors.Is(err, http.ErrSchemeMismatch):
		e.peer, e.text = PeerForeign, fmt.Sprintf("%s does not speak TLS", a)
	case a.webSocket() && strings.Contains(err.Error(), "malformed HTTP"): // net/http has no type for it
		e.peer, e.text = PeerForeign, fmt.Sprintf("%s does not speak WebSocket", a)
	case silentEnd(err):
		e.peer, e.text = PeerMute, fmt.Sprintf("%s closed the connection during the handshake (%v)%s", a, err, schemeHint(a))
	case errors.Is(err, context.DeadlineExceeded):
		e.text = fmt.Sprintf("%s did not answer in time: %v", a, err)
	}
	return e
}

// unanswered is lost for a connection on which nothing was read yet.
func unanswered(a address, err error) *ending {
	e := lost(err)
	switch {
	case e.code == wire.ProtocolError:
		e.peer, e.text = PeerForeign, fmt.Sprintf("%s does not speak the client protocol: is it the admin address?", a)
	case silentEnd(err):
		e.peer, e.text = PeerMute, fmt.Sprintf("%s closed the connection without an answer to the login%s", a, schemeHint(a))
	}
	return e
}

// schemeHint completes the text of a failure that a wrong scheme can cause.
func schemeHint(a address) string {
	switch {
	case a.secure():
		return "; check that the port has TLS"
	case a.webSocket():
		return "; a port with TLS needs the scheme wss://"
	}
	return "; a port with TLS needs the scheme tls://"
}

func silentEnd(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
