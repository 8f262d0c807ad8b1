package client

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"imroute/node/internal/transport/wsconn"
)

// The first address of a name accepts connections, so it wins every race, but it may hang afterwards.
func TestLoginsReachOtherAddressesOfAHostAfterATimeout(t *testing.T) {
	times := newLoginTimes(new(Config))
	times.dialer.lookup = func(context.Context, string) ([]string, error) { return []string{"hangs", "works"}, nil }
	firsts := func() int {
		seen := map[string]bool{}
		for range 64 {
			ips, _ := times.dialer.order(t.Context(), "chat.test")
			seen[ips[0]] = true
		}
		return len(seen)
	}
	before := firsts()
	times.tooSlow(1, true)
	during := firsts()
	times.answered()
	if after := firsts(); before != 1 || during != 2 || after != 1 {
		t.Errorf("%d addresses come first, %d after a time-out, and %d after an answer", before, during, after)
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
