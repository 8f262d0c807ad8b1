package wsconn

import (
	"bufio"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// The handshake uses net/http. The library's own answers a request that a proxy has stripped of its
// upgrade with 400, and clients recognise that mistake by 426.

const (
	version   = "13"
	keyBytes  = 16
	keySuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

	// maxResponse bounds the header of the answer to a handshake, in bytes.
	maxResponse = 1 << 20
)

// proof returns the answer to a client's key.
func proof(key string) string {
	sum := sha1.Sum([]byte(key + keySuffix))
	return base64.StdEncoding.EncodeToString(sum[:])
}

func upgrades(h http.Header) bool {
	return httpguts.HeaderValuesContainsToken(h.Values("Connection"), "upgrade") &&
		httpguts.HeaderValuesContainsToken(h.Values("Upgrade"), "websocket")
}

func setUpgrade(h http.Header) {
	h.Set("Connection", "Upgrade")
	h.Set("Upgrade", "websocket")
}

// Accept answers a handshake and takes the connection over from the HTTP server. It also returns
// the bytes that the server has read ahead. The caller has checked the origin, and that the client
// offers subprotocol. After an error the request has been answered.
func Accept(w http.ResponseWriter, r *http.Request, subprotocol string) (conn net.Conn, early []byte, err error) {
	if status, err := check(r, w.Header()); err != nil {
		http.Error(w, err.Error(), status)
		return nil, nil, err
	}
	setUpgrade(w.Header())
	w.Header().Set("Sec-WebSocket-Accept", proof(r.Header.Get("Sec-WebSocket-Key")))
	w.Header().Set("Sec-WebSocket-Protocol", spelling(r, subprotocol))
	w.WriteHeader(http.StatusSwitchingProtocols)
	conn, buffers, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, nil, fmt.Errorf("take the connection over from the HTTP server: %w", err)
	}
	early, _ = buffers.Peek(buffers.Reader.Buffered()) // from memory
	return conn, early, nil
}

// spelling returns a subprotocol as the client wrote it. Browsers compare exactly.
func spelling(r *http.Request, subprotocol string) string {
	for _, list := range r.Header.Values("Sec-WebSocket-Protocol") {
		for offer := range strings.SplitSeq(list, ",") {
			if offer = strings.TrimSpace(offer); strings.EqualFold(offer, subprotocol) {
				return offer
			}
		}
	}
	return subprotocol
}

// check returns why r is no handshake, and adds to the answer what the client should have sent.
func check(r *http.Request, answer http.Header) (status int, err error) {
	keys := r.Header.Values("Sec-WebSocket-Key")
	switch {
	case !r.ProtoAtLeast(1, 1):
		return http.StatusUpgradeRequired, fmt.Errorf("a WebSocket handshake needs at least HTTP/1.1, not %s", r.Proto)
	case !upgrades(r.Header):
		setUpgrade(answer)
		return http.StatusUpgradeRequired, errors.New(`a WebSocket handshake needs the headers "Connection: Upgrade" and "Upgrade: websocket"`)
	case r.Method != http.MethodGet:
		return http.StatusMethodNotAllowed, fmt.Errorf("a WebSocket handshake needs the method GET, not %.20q", r.Method)
	case r.Header.Get("Sec-WebSocket-Version") != version:
		answer.Set("Sec-WebSocket-Version", version)
		return http.StatusBadRequest, errors.New("a WebSocket handshake needs Sec-WebSocket-Version " + version)
	case len(keys) != 1 || !validKey(keys[0]):
		return http.StatusBadRequest, errors.New("a WebSocket handshake needs one Sec-WebSocket-Key: 16 bytes in base64")
	}
	return 0, nil
}

func validKey(key string) bool {
	b, err := base64.StdEncoding.DecodeString(key)
	return err == nil && len(b) == keyBytes
}

// RefusedError is an HTTP answer that does not open the WebSocket that was asked for.
type RefusedError struct {
	StatusCode    int
	Status        string // such as "404 Not Found"
	OtherProtocol bool   // a WebSocket was opened, but without any of the subprotocols
}

func (e *RefusedError) Error() string { return "WebSocket handshake answered with " + e.Status }

// Request does a client's handshake over conn. url begins with http:// or https://. Request returns
// the offered subprotocol that the server has chosen, and the bytes that it has read ahead.
func Request(conn io.ReadWriter, url string, offers ...string) (chosen string, early []byte, err error) {
	r, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return "", nil, err
	}
	random := make([]byte, keyBytes)
	_, _ = rand.Read(random) // never fails
	key := base64.StdEncoding.EncodeToString(random)
	setUpgrade(r.Header)
	r.Header.Set("Sec-WebSocket-Version", version)
	r.Header.Set("Sec-WebSocket-Key", key)
	r.Header.Set("Sec-WebSocket-Protocol", strings.Join(offers, ", "))
	if err := r.Write(conn); err != nil {
		return "", nil, err
	}
	in := bufio.NewReader(io.LimitReader(conn, maxResponse))
	answer, err := finalResponse(in, r)
	if err != nil {
		return "", nil, fmt.Errorf("WebSocket handshake: %w", err)
	}
	h := answer.Header
	opened := answer.StatusCode == http.StatusSwitchingProtocols && upgrades(h) &&
		h.Get("Sec-WebSocket-Accept") == proof(key) && h.Get("Sec-WebSocket-Extensions") == ""
	if chosen = h.Get("Sec-WebSocket-Protocol"); len(offers) > 1 && chosen == r.Header.Get("Sec-WebSocket-Protocol") {
		chosen = offers[0] // some proxies repeat the header
	}
	if !opened || !slices.Contains(offers, chosen) {
		return "", nil, &RefusedError{StatusCode: answer.StatusCode, Status: answer.Status, OtherProtocol: opened}
	}
	early, err = in.Peek(in.Buffered())
	return chosen, early, err
}

// finalResponse skips interim responses, such as the 103 of a CDN.
func finalResponse(in *bufio.Reader, r *http.Request) (*http.Response, error) {
	if _, err := in.Peek(1); err != nil {
		return nil, err // ReadResponse would hide that nothing came
	}
	for {
		answer, err := http.ReadResponse(in, r)
		if err != nil || answer.StatusCode/100 != 1 || answer.StatusCode == http.StatusSwitchingProtocols {
			return answer, err
		}
	}
}
