package livetest

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/gateway"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/transport"
)

// TestInvalidTraceIsDropped: on every way in, the message arrives, and only a valid traceparent
// comes with it.
func TestInvalidTraceIsDropped(t *testing.T) {
	const valid = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		bob, sdk := c.Dial("bob", n), c.Dial("ann", n)
		binary := c.RawLogin(n, "cat", 1, 1)
		binary.Want(wire.TypeWelcome)
		ws, _, err := websocket.Dial(c.Ctx, "ws://"+n.Bound().ClientWS+transport.PathWS,
			&websocket.DialOptions{HTTPClient: c.HTTP(), Subprotocols: []string{gateway.Subprotocol}})
		if err != nil {
			t.Fatal(err)
		}
		defer ws.CloseNow()
		var welcome map[string]any
		if err := wsjson.Write(c.Ctx, ws, map[string]any{"type": "login", "client": "dan", "instance": "2", "attempt": "1", "version": 1}); err != nil {
			t.Fatal(err)
		}
		if err := wsjson.Read(c.Ctx, ws, &welcome); err != nil || welcome["type"] != "welcome" {
			t.Fatal(welcome, err)
		}

		id := uint64(0)
		ways := map[string]func(trace string) error{
			"Go SDK": func(trace string) error {
				_, err := sdk.Send(c.Ctx, "bob", []byte("hi"), client.WithTrace(trace))
				return err
			},
			"program": func(trace string) error {
				_, err := n.Send(c.Ctx, "bob", []byte("hi"), client.WithTrace(trace))
				return err
			},
			"binary frame": func(trace string) error {
				binary.Write(&wire.Frame{Type: wire.TypeSend, To: "bob", ID: id, Trace: trace, Payload: []byte("hi")})
				return nil
			},
			"JSON frame": func(trace string) error {
				frame, _ := wire.AppendFrameJSON(nil, &wire.Frame{Type: wire.TypeSend, To: "bob", ID: id, Trace: trace, Payload: []byte("hi")})
				return ws.Write(c.Ctx, websocket.MessageText, frame)
			},
			"HTTP": func(trace string) error {
				body := strings.NewReader(`{"to":"bob","payload":"hi"}`)
				r, _ := http.NewRequestWithContext(c.Ctx, http.MethodPost, "http://"+n.Bound().Admin+"/v1/messages", body)
				r.Close = true
				r.Header.Set("Content-Type", "application/json")
				r.Header["Traceparent"] = strings.Split(trace, "\r\n") // HTTP itself refuses a line break
				resp, err := c.HTTP().Do(r)
				if err != nil {
					return err
				}
				defer resp.Body.Close()
				if resp.StatusCode != http.StatusOK {
					return errors.New(resp.Status)
				}
				return nil
			},
		}
		for way, send := range ways {
			for _, trace := range []string{valid, valid + "\r\nX-Admin: 1", strings.ToUpper(valid), "hello", strings.Repeat(valid, 3)} {
				t.Logf("%s with %q", way, trace)
				id++
				if err := send(trace); err != nil {
					t.Fatalf("%s with %q: %v", way, trace, err)
				}
				want := ""
				if trace == valid {
					want = valid
				}
				if got := bob.Hears("hi").Trace; got != want {
					t.Errorf("%s with %q: the recipient got %q", way, trace, got)
				}
			}
		}
	})
}
