package talk

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

// chatWire records the messages that a room sends.
type chatWire struct {
	sent []string
	done []func(client.Result)

	refuse int // so many lines that wait for their result
	lines  []string
}

func (w *chatWire) SendToAsync(to client.Address, payload []byte, ack wire.AckMode, _ time.Duration, done func(client.Result), _ ...client.SendOption) (wire.MessageID, error) {
	w.sent = append(w.sent, fmt.Sprintf("%s %s %s", to, ack, payload))
	if done != nil {
		w.done = append(w.done, done)
	}
	return wire.MessageID{}, nil
}

func (w *chatWire) take() string {
	s := strings.Join(w.sent, "\n")
	w.sent = nil
	return s
}

type chatRig struct {
	*chatRoom
	w     chatWire
	shown []string
}

func newChatRig() *chatRig {
	r := &chatRig{}
	r.chatRoom = newChatRoom("ann", "lobby", func(e chatEvent) { r.shown = append(r.shown, e.text()) })
	r.connected("n1", "a:1")
	r.enter(&r.w)
	return r
}

func (r *chatRig) hears(from string, direct bool, payload, want string) {
	r.hear(from, direct, []byte(payload))
	r.expect(want)
}

func (r *chatRig) expect(want string) {
	got := strings.Join(r.shown, "\n")
	r.shown = nil
	if got != want {
		panic(fmt.Sprintf("shown:\n%s\nwant:\n%s", got, want))
	}
}

func TestChatRoom(t *testing.T) {
	r := newChatRig()
	r.expect("* you are in, as ann (n1, a:1)")
	if got, want := r.w.take(), `group room:lobby owner {"room":"lobby","type":"join","node":"n1","addr":"a:1"}`; got != want {
		t.Errorf("sent %s, want %s", got, want)
	}
	r.hears("ann", false, `{"room":"lobby","type":"join","node":"n1"}`, "") // the client's own message returns
	r.hears("bob", false, `{"room":"lobby","type":"join","node":"n2","addr":"a:2"}`, "* bob came in (n2, a:2)")
	if got, want := r.w.take(), `bob none {"room":"lobby","type":"here","node":"n1","addr":"a:1"}`; got != want {
		t.Errorf("sent %s, want %s", got, want)
	}
	r.hears("cat", true, `{"room":"lobby","type":"here","node":"n3","addr":"a:3"}`, "* cat is here (n3, a:3)")
	r.hears("cat", true, `{"room":"lobby","type":"here","node":"n3","addr":"a:3"}`, "")
	r.hears("bob", false, `{"room":"lobby","type":"typing","node":"n2"}`, "")
	r.hears("bob", false, `{"room":"lobby","type":"say","text":"hello","node":"n2"}`, "bob (n2): hello")
	r.hears("bob", false, `{"room":"lobby","type":"move","before":"n2","node":"n3","addr":"a:3"}`, "* bob moved from n2 to n3")
	r.hears("bob", false, `{"room":"elsewhere","type":"say","text":"x"}`, "")
	r.hears("dan", false, "no JSON\x1b[2J", `dan: no JSON\u001b[2J`)
	r.hears("dan", true, `{"a":1}`, `dan to you alone: {"a":1}`)
	r.hearStored("dan", false, []byte(`{"room":"lobby","type":"leave"}`))
	r.expect(`dan: {"room":"lobby","type":"leave"}`)
	if got, want := strings.Join(r.here(), ", "), "ann (n1), bob (n3), cat (n3)"; got != want {
		t.Errorf("here: %s, want %s", got, want)
	}
	r.w.take()
	r.connected("n2", "a:2")
	r.expect("* you moved from n1 to n2, a:2")
	if got := r.w.take(); !strings.Contains(got, `"type":"move","node":"n2","addr":"a:2","before":"n1"`) {
		t.Errorf("sent %s", got)
	}
	r.hears("bob", false, `{"room":"lobby","type":"leave"}`, "* bob left")
	r.hears("bob", false, `{"room":"lobby","type":"leave"}`, "")
	r.tell("leave")
	if got := r.w.take(); !strings.Contains(got, `"type":"leave"`) {
		t.Errorf("sent %s", got)
	}
}

// TestChatMembers: the cluster tells who is in the room. Those who left without a word are gone.
func TestChatMembers(t *testing.T) {
	r := newChatRig()
	r.shown = nil
	r.members(client.Members{Joined: []string{"ann", "bob", "cat"}})
	r.expect("")
	r.hears("bob", true, `{"room":"lobby","type":"here","node":"n2","addr":"a:2"}`, "* bob is here (n2, a:2)")
	r.hear("dan/phone", false, []byte(`{"room":"lobby","type":"typing","node":"n3"}`))
	r.members(client.Members{Joined: []string{"dan", "eve"}}) // a device is not listed twice
	r.hear("eve/phone", false, []byte(`{"room":"lobby","type":"typing","node":"n3"}`))
	if got, want := strings.Join(r.here(), ", "), "ann (n1), bob (n2), cat, dan/phone (n3), eve/phone (n3)"; got != want {
		t.Errorf("here: %s, want %s", got, want)
	}
	r.members(client.Members{Left: []string{"bob", "dan", "zoe"}})
	r.expect("* bob is gone (no longer in this room)\n* dan/phone is gone (no longer in this room)")
}

func TestChatBound(t *testing.T) {
	r := newChatRig()
	for i := range 2 * chatMaxPeople {
		r.hear(fmt.Sprint("c", i), false, []byte(`{"room":"lobby","type":"say","text":"x"}`))
	}
	if n := len(r.here()); n > chatMaxPeople+1 {
		t.Errorf("%d people are remembered", n)
	}
}

// TestChatLines reads plain streams. A last line without a line end counts too. After the end of
// the input, every read returns the end.
func TestChatLines(t *testing.T) {
	o := &chatOptions{App: kit.NewApp(kit.IOStreams{In: strings.NewReader("one\ntwo")})}
	l := o.openChatLines()
	restore, err := o.takeTerminal(l, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer restore()
	for _, want := range []string{"one\n", "two"} {
		if got, err := l.next(t.Context()); got != want || err != nil {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
	for range 2 {
		if _, err := l.next(t.Context()); err != io.EOF {
			t.Errorf("got %v, want EOF", err)
		}
	}
}

func (s *chatWire) SendTo(_ context.Context, _ client.Address, payload []byte, _ ...client.SendOption) (client.Result, error) {
	if s.refuse > 0 {
		s.refuse--
		return client.Result{Code: wire.RateLimited, Retry: 300 * time.Millisecond}, &wire.Error{Code: wire.RateLimited}
	}
	var f chatFrame
	if err := json.Unmarshal(payload, &f); err != nil {
		return client.Result{}, err
	}
	s.lines = append(s.lines, f.Text)
	return client.Result{Code: wire.Delivered, Count: 2}, nil
}

// TestChatCommands: a slash starts a command, and unknown commands are not sent. Two slashes
// send a line that starts with one slash.
func TestChatCommands(t *testing.T) {
	r := newChatRig()
	r.shown = nil
	o := &chatOptions{App: kit.NewApp(kit.IOStreams{In: strings.NewReader("/foo bar\n //me waves\n/help\n/who\n  \nhello /quit\n/quit\nnot any more\n")})}
	o.Timeout = time.Second
	if err := o.sayAll(t.Context(), r.chatRoom, o.openChatLines()); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(r.w.lines, "|"); got != " /me waves|hello /quit" {
		t.Errorf("sent %q", got)
	}
	if len(r.shown) != 3 || !strings.Contains(r.shown[0], "unknown command /foo, /help lists them") || !strings.Contains(r.shown[1], "/who lists") || !strings.Contains(r.shown[2], "here: ann") {
		t.Errorf("%q", r.shown)
	}
}

// TestChatUnderLimits: the room reports a hello that exceeds the rate limit. A line waits for
// the limit until its time-out.
func TestChatUnderLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newChatRig()
		r.shown = nil
		r.w.done[0](client.Result{Code: wire.RateLimited})
		r.expect("* the others were not notified that you joined (rate_limited)")
		r.announced(client.Result{Code: wire.Delivered})
		r.expect("")
		o := &chatOptions{App: kit.NewApp(kit.IOStreams{In: strings.NewReader("one\ntwo\nthree\n")})}
		o.Timeout = time.Second
		lines := o.openChatLines()
		next := func(refuse int) {
			r.w.refuse = refuse
			text, err := lines.next(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			_, err = o.say(t.Context(), r.chatRoom, strings.TrimSpace(text))
			if (err == nil) != (refuse < 4) {
				t.Errorf("after %d refusals: %v", refuse, err)
			}
		}
		next(2)
		r.expect("* you are sending too fast: this line is sent as soon as the limit allows it")
		next(0)
		r.expect("")
		next(10)
		r.shown = nil
		if got := strings.Join(r.w.lines, "|"); got != "one|two" {
			t.Errorf("sent %q", got)
		}
	})
}

func FuzzChatHear(f *testing.F) {
	f.Add("bob", []byte(`{"room":"lobby","type":"move","before":"n1","node":"n2"}`))
	f.Add("b", []byte(`{"room":"lobby","type":"say","text":"\u202e"}`))
	f.Fuzz(func(t *testing.T, from string, payload []byte) {
		r := newChatRig()
		r.hear(from, false, payload)
		for _, s := range r.shown {
			if kit.Printable(s) != s {
				t.Errorf("%q could steer a terminal", s)
			}
		}
	})
}

func TestChatRefusesEndlessLine(t *testing.T) {
	input := strings.NewReader("one\n" + strings.Repeat("x", largestPayload+1<<20))
	lines := (&chatOptions{App: kit.NewApp(kit.IOStreams{In: input})}).openChatLines()
	if line, err := lines.next(t.Context()); line != "one\n" || err != nil {
		t.Fatalf("%q, %v", line, err)
	}
	if line, err := lines.next(t.Context()); line != "" || err == nil || input.Len() == 0 {
		t.Errorf("a line of %d bytes, %v, with %d bytes left", len(line), err, input.Len())
	}
}
