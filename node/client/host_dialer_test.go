package client

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"imroute/node/internal/front/wsconn"
)

func TestLoginsReachOtherAddressesOfAHostAfterATimeout(t *testing.T) {
	first, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	_, port, _ := net.SplitHostPort(first.Addr().String())
	var cfg Config
	times := newLoginTimes(&cfg)
	lookups := 0
	times.dialer.lookup = func(context.Context, string) ([]string, error) {
		lookups++
		return []string{"127.0.0.1"}, nil
	}
	dial := func(host string) {
		t.Helper()
		conn, err := cfg.DialContext(t.Context(), "tcp", net.JoinHostPort(host, port))
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
	}
	dial("127.0.0.1")
	times.tooSlow(1, true)
	dial("127.0.0.2") // only the address that the lookup returns has a listener
	for i, want := range []int{2, 2, 3, 3} {
		dial("127.0.0.1")
		if lookups != want {
			t.Fatalf("%d lookups after dial %d, want %d: every other dial is an ordinary one", lookups, i, want)
		}
	}
	times.answered()
	dial("127.0.0.1")
	if lookups != 3 {
		t.Errorf("%d dials chose an address, want 3, and none after the answer", lookups)
	}
}

func TestFailedDialsNameTheirCause(t *testing.T) {
	tcp, ws := address{scheme: "tcp", host: "a:1"}, address{scheme: "ws", host: "a:1"}
	for want, e := range map[string]*ending{
		"a:1 did not answer": dialEnding(tcp, context.DeadlineExceeded),
		"tls://":             unanswered(tcp, io.EOF),
		"wss://":             dialEnding(ws, refusal(ws, &wsconn.RefusedError{StatusCode: http.StatusBadRequest})),
		"ws://a:1 closed":    dialEnding(ws, io.EOF),
	} {
		if !strings.Contains(e.text, want) {
			t.Errorf("%q lacks %q", e.text, want)
		}
	}
}
