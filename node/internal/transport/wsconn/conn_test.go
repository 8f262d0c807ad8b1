package wsconn

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/coder/websocket"
	"github.com/gobwas/ws"

	"imroute/mesh/wire"
	"imroute/testdata/kit/seed"
)

// frame returns a frame as a client sends it.
func frame(op ws.OpCode, final bool, payload string) []byte {
	return ws.MustCompileFrame(ws.MaskFrameWith(ws.NewFrame(op, final, []byte(payload)), [4]byte{1, 2, 3, 4}))
}

func readMessage(c *Conn) ([]byte, error) {
	m, err := c.Next()
	if err != nil || m.Whole != nil {
		return bytes.Clone(m.Whole), err
	}
	return io.ReadAll(c)
}

// serve reads a client's bytes to their end. It returns the messages and the replies.
func serve(r io.Reader, early []byte) (messages []string, replies string, err error) {
	var out strings.Builder
	c := NewServer(r, &out, early)
	for {
		m, err := readMessage(c)
		if err != nil {
			return messages, out.String(), err
		}
		messages = append(messages, string(m))
	}
}

func TestFragmentsAndPings(t *testing.T) {
	large := strings.Repeat("0123456", 10_000)
	stream := slices.Concat(
		frame(ws.OpText, true, ""), frame(ws.OpText, false, "gr\xc3"), frame(ws.OpPing, true, "hi"),
		frame(ws.OpContinuation, false, ""), frame(ws.OpPong, true, ""), frame(ws.OpContinuation, true, "\xbcn"),
		frame(ws.OpText, true, large), frame(ws.OpText, true, large[:bufferSize]), frame(ws.OpClose, true, "\x03\xe8bye"),
	)
	for _, early := range []int{0, 1, 9} {
		for _, r := range []io.Reader{bytes.NewReader(stream[early:]), iotest.OneByteReader(bytes.NewReader(stream[early:]))} {
			messages, replies, err := serve(r, stream[:early])
			if !slices.Equal(messages, []string{"", "grün", large, large[:bufferSize]}) {
				t.Errorf("messages: %.20q", messages)
			}
			closed, ok := errors.AsType[*CloseError](err)
			if !ok || !closed.Normal() || replies != "\x8a\x02hi\x88\x05\x03\xe8bye" {
				t.Errorf("replies %q, error %v", replies, err)
			}
		}
	}
}

func TestViolationsGet1002(t *testing.T) {
	for name, stream := range map[string][]byte{
		"unmasked":           []byte("\x81\x01a"),
		"reserved bit":       []byte("\xc1\x80\x00\x00\x00\x00"),
		"negative length":    []byte("\x81\xff\xff\xff\xff\xff\xff\xff\xff\xff\x00\x00\x00\x00"),
		"unknown opcode":     frame(3, true, ""),
		"long ping":          frame(ws.OpPing, true, strings.Repeat("a", 126)),
		"fragmented ping":    frame(ws.OpPing, false, ""),
		"stray continuation": frame(ws.OpContinuation, true, "a"),
		"nested message":     slices.Concat(frame(ws.OpText, false, "a"), frame(ws.OpText, true, "b")),
		"half a status":      frame(ws.OpClose, true, "\x03"),
		"status 1005":        frame(ws.OpClose, true, "\x03\xed"),
		"reason not UTF-8":   frame(ws.OpClose, true, "\x03\xe8\xff"),
		"status 5000":        frame(ws.OpClose, true, "\x13\x88"),
	} {
		messages, replies, err := serve(bytes.NewReader(stream), nil)
		if len(messages) > 0 || len(replies) < 4 || replies[0] != 0x88 || replies[2:4] != "\x03\xea" {
			t.Errorf("%s: messages %q, replies %q, error %v", name, messages, replies, err)
		}
	}
}

func TestCutMessageIsNoMessage(t *testing.T) {
	stream := slices.Concat(frame(ws.OpText, false, "abc"), frame(ws.OpContinuation, true, "def"))
	for end := 1; end < len(stream); end++ {
		if messages, _, err := serve(bytes.NewReader(stream[:end]), nil); len(messages) > 0 || !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d bytes: %q, %v", end, messages, err)
		}
	}
}

// deadline fails one read, and then ends.
type deadline struct{ passed bool }

func (d *deadline) Read([]byte) (int, error) {
	if d.passed {
		return 0, io.EOF
	}
	d.passed = true
	return 0, os.ErrDeadlineExceeded
}

// TestCloseAfterInterrupt: wherever a read was interrupted, the closing handshake finds the peer's
// close frame, and nothing follows our own.
func TestCloseAfterInterrupt(t *testing.T) {
	stream := slices.Concat(frame(ws.OpText, true, "abc"), frame(ws.OpText, false, "d"), frame(ws.OpContinuation, true, "e"))
	for at := range stream {
		rest := slices.Concat(stream[at:], frame(ws.OpPing, true, ""), frame(ws.OpClose, true, ""))
		var out strings.Builder
		c := NewServer(io.MultiReader(bytes.NewReader(stream[:at]), new(deadline), bytes.NewReader(rest)), &out, nil)
		var err error
		for err == nil {
			_, err = readMessage(c)
		}
		if err := c.WriteClose(4000, ""); err != nil {
			t.Fatal(err)
		}
		c.AwaitClose()
		if _, ok := errors.AsType[*CloseError](c.failed); !ok || out.String() != "\x88\x02\x0f\xa0" {
			t.Errorf("interrupted after %d bytes: wrote %q, ended with %v", at, out.String(), c.failed)
		}
	}
}

// TestClientAgainstAnotherLibrary has coder/websocket echo a batch. The gateway's tests use that
// library as the client.
func TestClientAgainstAnotherLibrary(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		c, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{"echo"}})
		if err != nil {
			return
		}
		defer c.CloseNow()
		c.SetReadLimit(-1)
		for err == nil {
			var b []byte
			if _, b, err = c.Read(r.Context()); err == nil {
				err = c.Write(r.Context(), websocket.MessageText, b)
			}
		}
	}))
	defer server.Close()
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, early, err := Request(conn, server.URL, "echo")
	if err != nil {
		t.Fatal(err)
	}
	c := NewClient(conn, conn, early)
	random := rand.New(rand.NewPCG(seed.Of(t), 0))
	var batch Batch
	batch.Begin(c, 0)
	var want [][]byte
	for _, size := range []int{0, 1, 125, 126, 127, bufferSize, bufferSize + 1, 65535, 65536} {
		text := make([]byte, size)
		for i := range text {
			text[i] = byte('a' + random.IntN(26))
		}
		want = append(want, text)
		batch.Add(text)
	}
	sent := make(chan error, 1)
	go func() {
		_, err := c.Send(&batch)
		sent <- err
	}()
	for _, text := range want {
		if got, err := readMessage(c); err != nil || !bytes.Equal(got, text) {
			t.Fatalf("message of %d bytes: got %d, %v", len(text), len(got), err)
		}
	}
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
}

func TestWrongHandshakes(t *testing.T) {
	for header, status := range map[string]int{"Connection": 426, "Upgrade": 426, "Sec-WebSocket-Version": 400, "Sec-WebSocket-Key": 400} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		setUpgrade(r.Header)
		r.Header.Set("Sec-WebSocket-Version", version)
		r.Header.Set("Sec-WebSocket-Key", "AAAAAAAAAAAAAAAAAAAAAA==")
		r.Header.Set(header, "wrong")
		w := httptest.NewRecorder()
		if _, _, err := Accept(w, r, "echo"); err == nil || w.Code != status || !strings.Contains(w.Body.String(), header) {
			t.Errorf("%s: %d %s", header, w.Code, w.Body)
		}
	}
}

// FuzzRead: the result does not depend on how the bytes arrive.
func FuzzRead(f *testing.F) {
	f.Add(slices.Concat(frame(ws.OpText, false, "a"), frame(ws.OpPing, true, "b"), frame(ws.OpContinuation, true, "c")))
	f.Add(slices.Concat(frame(ws.OpBinary, true, strings.Repeat("a", 200)), frame(ws.OpClose, true, "\x03\xe9")))
	f.Fuzz(func(t *testing.T, stream []byte) {
		messages, replies, err := serve(bytes.NewReader(nil), stream)
		slowMessages, slowReplies, slowErr := serve(iotest.OneByteReader(bytes.NewReader(stream)), nil)
		if !slices.Equal(messages, slowMessages) || replies != slowReplies || err.Error() != slowErr.Error() {
			t.Errorf("at once: %q, %q, %v\nbyte by byte: %q, %q, %v", messages, replies, err, slowMessages, slowReplies, slowErr)
		}
	})
}

func TestRepeatedOffersMeanTheFirst(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setUpgrade(w.Header())
		w.Header().Set("Sec-WebSocket-Accept", proof(r.Header.Get("Sec-WebSocket-Key")))
		w.Header().Set("Sec-WebSocket-Protocol", r.Header.Get("Sec-WebSocket-Protocol"))
		w.WriteHeader(http.StatusSwitchingProtocols)
	}))
	defer server.Close()
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if chosen, _, err := Request(conn, server.URL, "first", "second"); chosen != "first" || err != nil {
		t.Errorf("got %q, %v", chosen, err)
	}
}

func TestAtMostCountsEachMessage(t *testing.T) {
	fragments := slices.Concat(frame(ws.OpText, false, "abc"), frame(ws.OpPing, true, "ping"), frame(ws.OpContinuation, true, "de"))
	c := NewServer(bytes.NewReader(bytes.Repeat(fragments, 3)), io.Discard, nil)
	for _, most := range []int{5, 5, 4} {
		if _, err := c.Next(); err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(c.AtMost(most)); errors.Is(err, wire.ErrTooLarge) != (most < 5) {
			t.Errorf("at most %d bytes: %q, %v", most, text, err)
		}
	}
}
