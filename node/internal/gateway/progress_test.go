package gateway

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

const loginWithProgress = `{"type":"login","client":"bob","instance":"1","attempt":"1","version":1,"progress":true}`

func readText(t *testing.T, ws *websocket.Conn) []byte {
	t.Helper()
	_, text, err := ws.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func decodeText(t *testing.T, text []byte) (f wire.Frame) {
	t.Helper()
	if err := wire.UnmarshalFrameJSON(text, &f); err != nil {
		t.Fatalf("%.100s: %v", text, err)
	}
	return f
}

func TestLargeFrameComesInParts(t *testing.T) {
	r := newRig(t, nil)
	c := r.dialWS()
	c.write(loginWithProgress)
	readText(t, c.ws)
	// The offsets put the end of a part at each byte of a character.
	for i, offset := range []string{"", "a", "ab", "abc"} {
		payload := offset + strings.Repeat("😀", 3*transport.PartSize)
		r.node.session(t, "bob").deliverCode(message(uint64(2*i+1), wire.AckNone, payload), &receipts{}, nil)
		r.node.session(t, "bob").deliverCode(message(uint64(2*i+2), wire.AckNone, "small"), &receipts{}, nil)
		pong := decodeText(t, readText(t, c.ws))
		if pong.Type != wire.TypePong || pong.Progress == 0 {
			t.Fatalf("the parts follow %+v", pong)
		}
		var whole []byte
		for range pong.Count {
			part := readText(t, c.ws)
			if len(part) > transport.PartSize || !utf8.Valid(part) {
				t.Fatalf("a part of %d bytes, UTF-8: %v", len(part), utf8.Valid(part))
			}
			whole = append(whole, part...)
		}
		if got := decodeText(t, whole).Payload; string(got) != payload {
			t.Errorf("the parts have a payload of %d bytes, want %d", len(got), len(payload))
		}
		if got := decodeText(t, readText(t, c.ws)).Payload; string(got) != "small" {
			t.Errorf("then came %q", got)
		}
	}
}

func TestUploadIsAnsweredOnlyOnRequest(t *testing.T) {
	send := func(size int) string {
		b, _ := json.Marshal(map[string]string{"type": "send", "to": "ann", "id": "1", "payload": strings.Repeat("x", size)})
		return string(b)
	}
	start := func(t *testing.T, login string) *websocket.Conn {
		c := newRig(t, func(_ *Config, n *fakeNode) {
			n.send = func(s *Session, f *wire.Frame) {
				if len(f.Payload) > 1000 {
					s.Result(f.ID, wire.Offline, "", "")
				}
			}
		}).dialWS()
		c.write(login)
		readText(t, c.ws)
		return c.ws
	}
	expect := func(t *testing.T, ws *websocket.Conn, err error, want wire.Type) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		if f := decodeText(t, readText(t, ws)); f.Type != want {
			t.Errorf("got %+v, want %s", f, want)
		}
	}
	t.Run("half of a large frame", func(t *testing.T) {
		ws := start(t, loginWithProgress)
		w, err := ws.Writer(t.Context(), websocket.MessageText)
		if err == nil {
			_, err = w.Write([]byte(send(100_000)[:50_000]))
		}
		expect(t, ws, err, wire.TypePong)
	})
	t.Run("small frames without results", func(t *testing.T) {
		ws := start(t, loginWithProgress)
		var err error
		for i := 0; i < 10 && err == nil; i++ {
			err = ws.Write(t.Context(), websocket.MessageText, []byte(send(1000)))
		}
		expect(t, ws, err, wire.TypePong)
	})
	t.Run("a client that has not asked", func(t *testing.T) {
		ws := start(t, strings.Replace(loginWithProgress, `,"progress":true`, "", 1))
		expect(t, ws, ws.Write(t.Context(), websocket.MessageText, []byte(send(100_000))), wire.TypeResult)
	})
}

func TestPagesOfAnyOriginSeeThatNodeAnswers(t *testing.T) {
	_, addr := newRig(t, nil).Addrs()
	answer, err := http.Head("http://" + addr + transport.PathWS)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusBadRequest || answer.Header.Get("Access-Control-Allow-Origin") != "*" {
		t.Errorf("%s with %v", answer.Status, answer.Header)
	}
}
