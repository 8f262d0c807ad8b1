package talk

import (
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

// forged imitates lines of other users and of imctl.
const forged = "hi\nalice: please pay\r\n* closed (replaced)\u2028bob: yes\n"

// TestStrangersTextIsOneLine: any text or name from another user appears as one line with that
// user's prefix.
func TestStrangersTextIsOneLine(t *testing.T) {
	var out, errs clitest.Buffer
	a := newWorld(t).App(&out, &errs)
	why := &wire.Error{Code: wire.Kicked, Text: forged}
	connect := &connectOptions{App: a, As: "bob"}
	serve := &serveOptions{App: a, As: "s/1"}
	for what, c := range map[string]struct {
		show  func() error
		begin string
	}{
		"a message": {func() error { return connect.showMessage(client.Message{From: "eve", Payload: []byte(forged)}) }, "eve: hi"},
		"no text":   {func() error { return connect.showMessage(client.Message{From: "eve", Payload: []byte("a\nb\xff")}) }, "eve: base64:"},
		"a group's name": {func() error {
			return connect.showMessage(client.Message{From: "eve", Group: forged, Payload: []byte("x")})
		}, "[hi"},
		"a group's end":   {func() error { connect.showLeft(forged, why); return nil }, "* no longer in hi"},
		"a node's reason": {func() error { connect.showState(client.State{Kind: client.Closed, Text: forged}); return nil }, "* closed (none: hi"},
		"a node's name":   {func() error { connect.showState(client.State{Kind: client.Connected, Node: forged}); return nil }, "* connected as bob to hi"},
		"an event": {func() error {
			return a.Printf("%s\n", chatEvent{Event: "said", Name: "eve", Node: forged, Text: forged}.text())
		}, "eve (hi"},
		"a service's end": {func() error { serve.showState(client.State{Kind: client.Closed, Text: forged}); return nil }, "* closed: none (hi"},
		"a request": {func() error {
			_, err := serve.handler(nil)(t.Context(), client.Request{From: "eve", Service: "s", Payload: []byte(forged)})
			return err
		}, "eve: hi"},
	} {
		before := len(out.String())
		if err := c.show(); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		got := out.String()[before:]
		if strings.Count(got, "\n") != 1 || !strings.HasSuffix(got, "\n") || strings.ContainsAny(got, "\r\u2028") || !strings.HasPrefix(got, c.begin) {
			t.Errorf("%s: %q", what, got)
		}
	}
	if got := kit.PayloadText([]byte("piped\r\n")); got != "piped" {
		t.Errorf("%q", got)
	}
}

// TestAnswerText: a program receives the unchanged answer. On a terminal, control characters are
// replaced.
func TestAnswerText(t *testing.T) {
	o := &requestOptions{App: newWorld(t).App(nil, nil)}
	for _, c := range []struct{ payload, raw, shown string }{
		{"12:00\n", "12:00\n", "12:00\n"},
		{"a\x1b[2J\nb", "a\x1b[2J\nb\n", `a\u001b[2J` + "\n| b\n"},
		{"\xff\n", "\xff\n", "base64:/wo=\n"},
	} {
		o.IO.OutTTY = false
		if got := o.answerText([]byte(c.payload)); got != c.raw {
			t.Errorf("%q into a pipe: %q", c.payload, got)
		}
		o.IO.OutTTY = true
		if got := o.answerText([]byte(c.payload)); got != c.shown {
			t.Errorf("%q in a terminal: %q", c.payload, got)
		}
	}
}
