package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/jsonframe"
	"imroute/node/internal/transport/wsconn"
)

const (
	subprotocol       = "imroute.v1.json"
	binarySubprotocol = "imroute.v1.binary"
)

// closeCodeBase plus the code of its kick is the close code with which a node ends a WebSocket.
const closeCodeBase = 4000

// maxMessage bounds a received WebSocket message, in bytes.
const maxMessage = wire.MaxHeader*2 + maxReceive*4/3

// wsTransport speaks JSON text messages.
type wsTransport struct {
	socket
	conn *wsconn.Conn

	// Owned by read.
	frame   wire.Frame // the last one read
	decoder jsonframe.Decoder

	batch wsconn.Batch // owned by write
}

// openWebSocket does the handshake on a stream to a.
func openWebSocket(s stream, a address, onlyJSON bool) (transport, error) {
	// JSON comes first for proxies that take the first offer. A node prefers the binary form in any position.
	offers := []string{subprotocol, binarySubprotocol}
	if onlyJSON {
		offers = offers[:1]
	}
	chosen, early, err := wsconn.Request(s.conn, "http"+strings.TrimPrefix(a.String(), "ws"), offers...)
	if refused, ok := errors.AsType[*wsconn.RefusedError](err); ok {
		return nil, refusal(a, refused)
	}
	if err != nil {
		return nil, err
	}
	conn := wsconn.NewClient(s.from, s.conn, early)
	if chosen == binarySubprotocol {
		return newBinaryWebSocket(s.socket, conn), nil
	}
	return &wsTransport{socket: s.socket, conn: conn}, nil
}

// refusal explains an HTTP answer that opened no WebSocket.
func refusal(a address, r *wsconn.RefusedError) error {
	text := fmt.Sprintf("%s answered %s: is this the WebSocket address of a node?", a, r.Status)
	switch {
	case r.OtherProtocol:
		text = fmt.Sprintf("%s does not speak %s", a, subprotocol)
	case r.StatusCode == http.StatusBadRequest && !a.secure():
		text += " A port with TLS needs the scheme wss://"
	case r.StatusCode == http.StatusUpgradeRequired:
		text = fmt.Sprintf("%s answered %s: a proxy in between must use HTTP/1.1 and forward the headers Upgrade and Connection", a, r.Status)
	case r.StatusCode/100 == 5, r.StatusCode == http.StatusTooManyRequests: // a busy node, or a proxy
		return errors.New(text)
	}
	return &foreignError{text}
}

func (t *wsTransport) read() (*wire.Frame, error) {
	t.decoder.Release()
	t.frame.Payload = nil // an idle connection keeps no large message alive
	text, err := t.next()
	if err == nil {
		err = t.decode(text)
	}
	if err != nil && lostKick(err, &t.frame) {
		return &t.frame, nil
	}
	if err != nil || t.frame.Type != wire.TypePong || t.frame.Progress == 0 {
		return &t.frame, err
	}
	parts := t.frame.Count
	t.decoder.Release()
	if text, err = t.join(parts); err != nil {
		return nil, err
	}
	return &t.frame, t.decode(text)
}

// lostKick reports whether err is the close frame that follows a kick, and then puts that kick into f. It takes only
// the reasons for ending a session, because proxies have close codes of their own, such as 4001.
func lostKick(err error, f *wire.Frame) bool {
	closed, ok := errors.AsType[*wsconn.CloseError](err)
	if !ok || closed.Code < closeCodeBase {
		return false
	}
	code := wire.Code(closed.Code - closeCodeBase)
	if code < wire.Bye || code >= wire.OK {
		return false
	}
	*f = wire.Frame{Type: wire.TypeKick, Code: code, Text: closed.Reason}
	return true
}

// decode gives a frame of a later version a type that the session ignores, as in the binary form.
func (t *wsTransport) decode(text []byte) error {
	err := t.decoder.Decode(text, &t.frame)
	if err != nil && hasUnknownType(text) {
		t.frame = wire.Frame{Type: math.MaxUint8}
		return nil
	}
	return err
}

// hasUnknownType reports whether text is a JSON object whose type has a name that wire does not know.
func hasUnknownType(text []byte) bool {
	var head struct {
		Type string `json:"type"`
	}
	if json.Unmarshal(text, &head) != nil || head.Type == "" {
		return false
	}
	alone, err := json.Marshal(head)
	return err == nil && wire.UnmarshalFrameJSON(alone, new(wire.Frame)) != nil
}

// next returns a text message, which is valid until the following call.
func (t *wsTransport) next() ([]byte, error) {
	m, err := t.conn.Next()
	switch {
	case err != nil:
		return nil, err
	case !m.Text:
		return nil, fmt.Errorf("%w: a binary message", wire.ErrMalformed)
	case m.Whole == nil:
		return t.readLarge()
	}
	return m.Whole, nil
}

// join reads a frame that comes in so many parts. Its memory grows with the bytes that arrive.
func (t *wsTransport) join(parts uint32) ([]byte, error) {
	var text []byte
	for range parts {
		part, err := t.next()
		if err != nil {
			return nil, err
		}
		if len(text)+len(part) > maxMessage {
			return nil, errLargeMessage
		}
		if len(part) > cap(text)-len(text) {
			text = slices.Grow(text, len(text)+len(part)) // append would grow it in smaller steps
		}
		text = append(text, part...)
	}
	return text, nil
}

var errLargeMessage = fmt.Errorf("%w: a message of more than %d bytes", wire.ErrTooLarge, maxMessage)

// readLarge reads a message that is large or fragmented. Its memory grows with the bytes that arrive.
func (t *wsTransport) readLarge() ([]byte, error) {
	return io.ReadAll(t.conn.AtMost(maxMessage))
}

// write sends one WebSocket message for each frame, with one system call.
func (t *wsTransport) write(b []byte) (int, error) {
	size := 2*len(b) + 256 // enough for most frames; both buffers can grow
	scratch := wire.GetBuffer(size)
	defer scratch.Release()
	t.batch.Begin(t.conn, size)
	defer t.batch.Release()
	var f wire.Frame
	err := eachFrame(b, 0, func(body []byte) error {
		if err := wire.DecodeFrame(body, &f); err != nil {
			return err
		}
		text, err := jsonframe.Append(scratch.B[:0], &f)
		t.batch.Add(text)
		return err
	})
	if err == nil {
		_, err = t.conn.Send(&t.batch)
	}
	return len(b), err // how much was written is not known: claim all, so that nothing is repeated
}
