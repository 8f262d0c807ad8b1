package admission

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/hooks"
	"imroute/node/webhook"
)

const secret = "sixteen characters or more"

func config(given hooks.Hooks) Config {
	return Config{Hooks: given, MaxPayload: 1 << 20, Node: func() string { return "n1" }, Log: slog.New(slog.DiscardHandler)}
}

func open(t *testing.T, cfg Config) *Hooks {
	t.Helper()
	h, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	return h
}

func messageOf(payload string) hooks.PendingMessage {
	return hooks.PendingMessage{
		ID: wire.MessageID{Instance: 0xa7, Counter: 3}, From: wire.ClientID{Tenant: "acme", ID: "alice/phone"},
		Kind: wire.ToGroup, To: "lobby", Keep: true, Payload: []byte(payload),
	}
}

// serve returns hooks whose webhooks give one answer, and the requests that they get.
func serve(t *testing.T, status int, answer, onFailure string) (*Hooks, <-chan string) {
	requests := make(chan string, 10)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if err := webhook.Verify(secret, r.Header.Get(webhook.SignatureHeader), body, time.Now(), time.Minute); err != nil {
			t.Error(err)
		}
		requests <- string(body)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, answer)
	}))
	t.Cleanup(s.Close)
	cfg := config(hooks.Hooks{OnFailure: onFailure, Timeout: maxTimeout})
	cfg.Webhook = hooks.Config{MessageURL: s.URL, JoinURL: s.URL, Secret: secret}
	return open(t, cfg), requests
}

func TestQuestions(t *testing.T) {
	h, requests := serve(t, 204, "", "")
	const head = `{"message":{"id":"00000000000000a7.3","tenant":"acme","from":"alice/phone","user":"alice","node":"n1","kind":"group","to":"lobby","keep":true,`
	for payload, want := range map[string]string{"hi": `"payload":"hi"}}`, "": `"payload":""}}`, "\xff": `"payload_b64":"/w=="}}`} {
		if _, why := h.Message(t.Context(), messageOf(payload)); why != nil {
			t.Fatal(why)
		}
		if got := <-requests; got != head+want {
			t.Errorf("got %s", got)
		}
	}
	if _, why := h.Join(t.Context(), hooks.PendingJoin{Client: wire.ClientID{ID: "bob/web"}, Group: "lobby"}); why != nil {
		t.Fatal(why)
	}
	if got := <-requests; got != `{"join":{"tenant":"","client":"bob/web","user":"bob","node":"n1","group":"lobby","keep":false}}` {
		t.Errorf("got %s", got)
	}
}

func TestAnswersToAFilter(t *testing.T) {
	for _, c := range []struct {
		status            int
		answer, onFailure string
		consent           access.Consent
		code              wire.Code
	}{
		{204, "", "", access.Allowed, wire.None},
		{200, `{"grant_matching":false}`, "", access.Allowed, wire.None},
		{200, `{"grant_matching":true}`, "", access.AllowedMatching, wire.None},
		{200, `{"grant_matching":"yes"}`, "", access.NoConsent, wire.Busy},
		{200, `{"grant_matching":true,"allow":false}`, "", access.NoConsent, wire.Busy},
		{403, `{"grant_matching":true}`, "", access.NoConsent, wire.Forbidden},
		{500, "", "allow", access.NoConsent, wire.None},
	} {
		h, requests := serve(t, c.status, c.answer, c.onFailure)
		consent, why := h.Join(t.Context(), hooks.PendingJoin{Group: "plant/#", Filter: true})
		if consent != c.consent || (why == nil) != (c.code == wire.None) || why != nil && why.Code != c.code {
			t.Errorf("%+v: got %d and %v", c, consent, why)
		}
		if got := <-requests; !strings.Contains(got, `"group":"plant/#","keep":false,"filter":true`) {
			t.Errorf("the question is %s", got)
		}
	}
}

func TestAnswers(t *testing.T) {
	largest := strings.Repeat("x", 1<<20)
	for _, c := range []struct {
		status int
		answer string
		code   wire.Code
		want   string // the payload, or the text of the refusal
	}{
		{204, "", wire.None, "hi"},
		{200, "", wire.None, "hi"},
		{201, "", wire.None, "hi"},
		{200, `{}`, wire.None, "hi"},
		{200, `{"payload":null}`, wire.None, "hi"},
		{200, `{"payload":""}`, wire.None, ""},
		{200, `{"payload":"h*"}`, wire.None, "h*"},
		{200, `{"payload_b64":"/w=="}`, wire.None, "\xff"},
		{200, `{"payload":"` + largest + `"}`, wire.None, largest},
		{200, `{"payload":"x` + largest + `"}`, wire.TooLarge, "1048577 bytes"},
		{403, `{"error":"no links"}`, wire.Forbidden, "no links"},
		{403, ``, wire.Forbidden, "Forbidden"},
		{200, `{"payload":"` + strings.Repeat(largest, 7) + `"}`, wire.Unavailable, ""},
		{200, `{"error":"no"}`, wire.Unavailable, ""},
		{200, `{"payload":7}`, wire.Unavailable, ""},
		{200, `{"payload":"a","payload_b64":"YQ=="}`, wire.Unavailable, ""},
		{200, `<html>`, wire.Unavailable, "not usable"},
		{200, `OK`, wire.Unavailable, "not usable"},
		{200, `{"allow":false}`, wire.Unavailable, "not usable"},
		{500, ``, wire.Unavailable, "not usable"},
		{429, ``, wire.Unavailable, ""},
		{502, ``, wire.Unavailable, ""},
	} {
		for _, onFailure := range []string{"refuse", "allow"} {
			if c.code == wire.Unavailable && onFailure == "allow" {
				c.code, c.want = wire.None, "hi"
			}
			h, _ := serve(t, c.status, c.answer, onFailure)
			got, why := h.Message(t.Context(), messageOf("hi"))
			if why == nil && (c.code != wire.None || string(got) != c.want) || why != nil && (why.Code != c.code || !strings.Contains(why.Text, c.want)) {
				t.Errorf("%d %.40s, on failure %s: got %.40q, %v", c.status, c.answer, onFailure, got, why)
			}
		}
	}
}

// TestIdleConnectionCloses: many servers close idle connections after some seconds. A request that
// crosses such a close must not cost a message.
func TestIdleConnectionCloses(t *testing.T) {
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if requests.Add(1) == 2 {
			panic(http.ErrAbortHandler)
		}
	}))
	defer s.Close()
	cfg := config(hooks.Hooks{Timeout: maxTimeout})
	cfg.Webhook = hooks.Config{MessageURL: s.URL, Secret: secret}
	h := open(t, cfg)
	for range 2 {
		if _, why := h.Message(t.Context(), messageOf("hi")); why != nil {
			t.Fatal(why)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte(`{"payload":"a"}`))
	f.Add([]byte(`{"payload":null,"payload_b64":"YQ=="}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		var a messageAnswer
		if wire.EachMember(body, a.read) == nil && (!json.Valid(body) || len(a.payload) > len(body)) {
			t.Errorf("%q became %q", body, a.payload)
		}
	})
}

// TestFunctionMisbehaves: a function that hangs or panics has failed, and stuck ones let nothing
// pass unchecked once they have taken all slots.
func TestFunctionMisbehaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := make(chan struct{})
		defer close(stuck)
		h := open(t, config(hooks.Hooks{OnFailure: "allow", BeforeMessage: func(_ context.Context, m *hooks.PendingMessage) error {
			if string(m.Payload) == "panic" {
				panic("oops")
			}
			m.Payload[0] = 'X'
			<-stuck
			return nil
		}}))
		for i := range atOnce + 1 {
			want := "hang"
			if i == 0 {
				want = "panic"
			}
			if got, why := h.Message(t.Context(), messageOf(want)); string(got) != want || why != nil {
				t.Fatalf("got %q, %v", got, why)
			}
		}
		if _, why := h.Message(t.Context(), messageOf("hang")); why == nil || why.Code != wire.Overloaded {
			t.Errorf("without a slot: %v", why)
		}
		if got := h.Problems(); len(got) != 1 || !strings.Contains(got[0], "messages pass unchecked") {
			t.Errorf("problems: %q", got)
		}
	})
}

func TestConfigErrors(t *testing.T) {
	allow := func(context.Context, *hooks.PendingMessage) error { return nil }
	for want, given := range map[string]hooks.Hooks{
		"message-webhook-kinds without":   {Kinds: []string{"group"}},
		"message-webhook-stored without":  {StoredOnly: true},
		"message-webhook-streams without": {Streams: "pieces"},
		"hook-failure without":            {OnFailure: "allow"},
		"groups":                          {BeforeMessage: allow, Kinds: []string{"groups"}},
		"want refuse or allow":            {BeforeMessage: allow, OnFailure: "open"},
		"hook-timeout is":                 {BeforeMessage: allow, Timeout: time.Minute},
	} {
		if _, err := New(config(given)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestQueueLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Hooks{}
		always := func() bool { return true }
		asked := make(chan struct{}, 1<<16)
		fill := func(q *Queue, urgent bool) (taken int) {
			ask := func(ctx context.Context) {
				asked <- struct{}{}
				<-ctx.Done()
			}
			for q.Add(&Step{Bytes: 63 << 10, Urgent: urgent, Ask: ask, Run: func() { t.Error("a dropped step ran") }}) {
				taken++
			}
			return taken
		}
		queues := []*Queue{h.NewQueue(always)}
		if got := fill(queues[0], false); got != sessionBytes/(64<<10) {
			t.Errorf("a session took %d steps", got)
		}
		synctest.Wait()
		if len(asked) != window {
			t.Errorf("%d decisions at once", len(asked))
		}
		for range 100 {
			queues = append(queues, h.NewQueue(always))
			fill(queues[len(queues)-1], false)
		}
		if got := h.waiting.Load(); got != nodeBytes {
			t.Errorf("%d bytes wait", got)
		}
		if fill(queues[0], true) == 0 {
			t.Error("no room for an urgent step")
		}
		for _, q := range queues {
			q.Close(time.Second)
		}
		if got := h.waiting.Load(); got != 0 {
			t.Errorf("%d bytes are left", got)
		}
	})
}
