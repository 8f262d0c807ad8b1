package gateway

import (
	"bytes"
	"context"
	"fmt"
	"testing"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// offer opens a WebSocket with these subprotocols.
func (r *rig) offer(subprotocols ...string) *websocket.Conn {
	r.t.Helper()
	_, addr := r.Addrs()
	ws, _, err := websocket.Dial(r.t.Context(), "ws://"+addr+transport.PathWS, &websocket.DialOptions{Subprotocols: subprotocols})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = ws.CloseNow() })
	return ws
}

// binaryWSClient is a tcpClient inside a WebSocket. It fails if a message is larger than transport.PartSize.
type binaryWSClient struct {
	*tcpClient
	ws *websocket.Conn
}

func (c binaryWSClient) hangUp() { _ = c.ws.CloseNow() }

func binaryClientOf(t *testing.T, ws *websocket.Conn) binaryWSClient {
	nc := websocket.NetConn(t.Context(), ws, websocket.MessageBinary)
	ws.SetReadLimit(transport.PartSize)
	return binaryWSClient{&tcpClient{t, nc}, ws}
}

func (r *rig) dialBinaryWS() binaryWSClient {
	return binaryClientOf(r.t, r.offer(transport.BinarySubprotocol))
}

func TestBinaryFormIsPreferred(t *testing.T) {
	r := newRig(t, nil)
	for _, offers := range [][]string{{Subprotocol, transport.BinarySubprotocol}, {transport.BinarySubprotocol, Subprotocol}} {
		if got := r.offer(offers...).Subprotocol(); got != "imroute.v1.binary" {
			t.Errorf("%v: the node has chosen %q", offers, got)
		}
	}
}

// A proxy may have told the client that the form is JSON.
func TestTextLoginKeepsJSON(t *testing.T) {
	r := newRig(t, nil)
	c := &wsClient{t, r.offer(Subprotocol, transport.BinarySubprotocol)}
	r.login(c, "bob").deliverCode(message(1, wire.AckNone, "\xff"), nil, nil)
	if text := readText(t, c.ws); !bytes.Contains(text, []byte(`"payload_b64":"/w=="`)) {
		t.Errorf("got %q", text)
	}
}

func TestBinaryMessagesEndAnywhere(t *testing.T) {
	r := newRig(t, func(_ *Config, n *fakeNode) {
		n.send = func(s *Session, f *wire.Frame) { s.Result(f.ID, wire.Offline, "", fmt.Sprint(len(f.Payload))) }
	})
	for _, size := range []int{1, 7, 20_000, 1 << 20} {
		payloads := []int{0, 3, min(100*size, 100_000), 1}
		stream := wire.AppendFrame(nil, loginFrame(fmt.Sprint("user", size)))
		for i, n := range payloads {
			stream = wire.AppendFrame(stream, &wire.Frame{Type: wire.TypeSend, To: "x", ID: uint64(i + 1), Payload: make([]byte, n)})
		}
		c := r.dialBinaryWS()
		for c.write(nil); len(stream) > 0; stream = stream[min(size, len(stream)):] {
			c.write(stream[:min(size, len(stream))])
		}
		expect(t, c, wire.TypeWelcome)
		for _, n := range payloads {
			if f := expect(t, c, wire.TypeResult); f.Text != fmt.Sprint(n) {
				t.Errorf("messages of %d bytes: a payload of %d bytes has arrived with %s", size, n, f.Text)
			}
		}
	}
}

func TestTextAfterABinaryLoginEndsTheSession(t *testing.T) {
	r := newRig(t, nil)
	c := r.dialBinaryWS()
	r.login(c, "bob")
	if err := c.ws.Write(t.Context(), websocket.MessageText, []byte(`{"type":"ping"}`)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if f := expect(t, c, wire.TypeKick); f.Code != wire.ProtocolError {
		t.Errorf("kicked with %v", f.Code)
	}
	var err error
	for err == nil {
		_, _, err = c.ws.Read(ctx)
	}
	if code := websocket.CloseStatus(err); code != 4000+websocket.StatusCode(wire.ProtocolError) {
		t.Errorf("closed with %v", err)
	}
}
