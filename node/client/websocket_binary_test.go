package client

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/wsconn"
)

func TestProxiesThatKnowOnlyJSON(t *testing.T) {
	for name, code := range map[string]websocket.StatusCode{
		"it refuses binary messages":     websocket.StatusUnsupportedData,
		"it has a close code of its own": closeCodeBase + websocket.StatusCode(wire.Delivered),
	} {
		t.Run(name, func(t *testing.T) {
			var e echo
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Sec-WebSocket-Protocol") == subprotocol {
					e.ServeHTTP(w, r)
				} else if conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{binarySubprotocol}}); err == nil {
					_, _, _ = conn.Read(r.Context())
					_ = conn.Close(code, "")
				}
			}))
			defer server.Close()
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			c, err := Dial(ctx, Config{Addrs: []string{"ws://" + server.Listener.Addr().String()}, Client: "alice"})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close(ctx)
			if _, err := c.Send(ctx, "alice", nil, WithTimeout(wire.MaxTimeout)); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// TestFormsOverWebSocket runs an echo that prefers the binary form, as a node does. It takes no larger binary
// messages than a node sends, and ends with a close code in place of a kick.
func TestFormsOverWebSocket(t *testing.T) {
	for want, onlyJSON := range map[string]bool{binarySubprotocol: false, subprotocol: true} {
		t.Run(want, func(t *testing.T) {
			accepted := make(chan *websocket.Conn, 1)
			var e echo
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Sec-WebSocket-Protocol") == subprotocol {
					accepted <- nil
					e.ServeHTTP(w, r)
					return
				}
				conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{binarySubprotocol}})
				if err != nil {
					return
				}
				stream := websocket.NetConn(r.Context(), conn, websocket.MessageBinary)
				conn.SetReadLimit(wsconn.PartSize)
				accepted <- conn
				e.serveConn(stream)
			}))
			defer server.Close()
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			c, err := Dial(ctx, Config{
				Addrs: []string{"ws://" + server.Listener.Addr().String()}, Client: "alice", OnlyJSON: onlyJSON,
				DialTimeout: patience, LoginTimeout: patience, // the server takes only one connection
			})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close(ctx)
			for _, payload := range [][]byte{nil, {0xff, 0}, bytes.Repeat([]byte{1, 2, 0xff}, 100_000)} {
				if _, err := c.Send(ctx, "alice", payload, WithTimeout(wire.MaxTimeout)); err != nil {
					t.Fatal(err)
				}
				if m, err := c.Receive(ctx); err != nil || !bytes.Equal(m.Payload, payload) {
					t.Fatalf("received %d of %d bytes, %v", len(m.Payload), len(payload), err)
				}
			}
			conn := <-accepted
			if (conn == nil) != onlyJSON {
				t.Fatal("the client has asked for the other form")
			}
			if conn != nil {
				_ = conn.Close(closeCodeBase+websocket.StatusCode(wire.Replaced), "") // the client may leave first
				_, err := c.Receive(ctx)
				if why, _ := errors.AsType[*wire.Error](err); why == nil || why.Code != wire.Replaced {
					t.Errorf("the client has ended with %v", err)
				}
			}
		})
	}
}
