package sender

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"imroute/mesh/wire"
	"imroute/node/webhook"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const secret = "a secret of enough characters"

// backend is a back end with failures on demand.
type backend struct {
	*httptest.Server
	fail func(request int) (status int, cut bool) // status 0: accept the events

	mu       sync.Mutex
	requests int             // guarded by mu
	seen     []webhook.Event // guarded by mu: accepted events, with repetitions
	bad      []error         // guarded by mu
}

func newBackend(t *testing.T, fail func(int) (int, bool)) *backend {
	b := &backend{fail: fail}
	b.Server = httptest.NewServer(http.HandlerFunc(b.serve))
	t.Cleanup(b.Close)
	return b
}

func (b *backend) serve(w http.ResponseWriter, r *http.Request) {
	raw, err := io.ReadAll(r.Body)
	if err == nil {
		err = webhook.Verify(secret, r.Header.Get(webhook.SignatureHeader), raw, time.Now(), time.Minute)
	}
	var got body
	if err == nil {
		err = json.Unmarshal(raw, &got)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.requests++
	if err != nil {
		b.bad = append(b.bad, err)
	}
	if len(got.Events) == 0 || len(got.Events) > maxBatch {
		b.bad = append(b.bad, fmt.Errorf("%d events", len(got.Events)))
	}
	status, cut := 0, false
	if b.fail != nil {
		status, cut = b.fail(b.requests)
	}
	if status == 0 {
		b.seen = append(b.seen, got.Events...)
	}
	if cut { // the sender cannot know whether the back end accepted the events
		panic(http.ErrAbortHandler)
	}
	if status != 0 {
		w.WriteHeader(status)
	}
}

func (b *backend) events() []webhook.Event {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([]webhook.Event(nil), b.seen...)
}

// open returns a sender whose queues together have space for that many events.
func open(t *testing.T, url string, capacity int, events ...string) *Sender {
	s, err := New(url, secret, events, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s.retry.First, s.retry.Max = time.Millisecond, 5*time.Millisecond
	s.limit(capacity)
	return s
}

func (s *Sender) limit(capacity int) {
	for _, q := range s.queues {
		q.Limit = capacity / shards
	}
}

func closeAll(t *testing.T, s *Sender, wait time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	if err := s.Close(ctx); err != nil {
		t.Error(err)
	}
}

func session(kind string, client, epoch int) webhook.Event {
	return Session(kind, "n1", wire.ClientID{Tenant: "acme", ID: fmt.Sprint("c", client)}, wire.Epoch(epoch), "")
}

// TestFailingBackend: a back end returns errors and breaks connections before and after it
// accepts events. Every event still arrives at least once, in order for each client.
func TestFailingBackend(t *testing.T) {
	seed := seed.Of(t)
	rnd := rand.New(rand.NewPCG(seed, 1))
	b := newBackend(t, func(int) (int, bool) {
		switch rnd.IntN(5) {
		case 0:
			return []int{500, 503, 429, 404, 302}[rnd.IntN(5)], false
		case 1:
			return 500, true
		case 2:
			return 0, true
		}
		return 0, false
	})
	s := open(t, b.URL, maxQueue)
	const clients, each = 20, 50
	for epoch := range each {
		for c := range clients {
			s.EmitWait(t.Context(), session(webhook.Connected, c, epoch+1))
		}
	}
	closeAll(t, s, time.Minute)
	if st := s.Stats(); st.Queued != 0 || st.Delivered != clients*each || st.Dropped() != 0 || st.Failures == 0 {
		t.Errorf("%+v", st)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, err := range b.bad {
		t.Error(err)
	}
	first := map[string]bool{}
	last := map[string]wire.Epoch{}
	repeated := 0
	for _, e := range b.seen {
		if first[e.ID+e.Client] {
			repeated++
			continue
		}
		first[e.ID+e.Client] = true
		if e.Epoch != last[e.Client]+1 {
			t.Fatalf("%s: epoch %d behind %d", e.Client, e.Epoch, last[e.Client])
		}
		last[e.Client] = e.Epoch
		if e.Tenant != "acme" || e.Node != "n1" || e.Event != webhook.Connected || e.Time.IsZero() {
			t.Fatalf("%+v", e)
		}
	}
	if len(first) != clients*each {
		t.Errorf("%d of %d events arrived", len(first), clients*each)
	}
	t.Logf("%d requests, %d events repeated", b.requests, repeated)
}

// TestBounded: while the back end is unreachable, a full queue drops the newest events and
// counts them. Close does not wait for ever, and counts the lost events.
func TestBounded(t *testing.T) {
	b := newBackend(t, func(int) (int, bool) { return 503, false })
	s := open(t, b.URL, 40)
	s.Emit(session(webhook.Connected, 1, 1))
	wait.Until(t, "a failed request", func() bool { return s.Stats().Failing }) // the first event is in a request
	for i := range 29 {
		s.Emit(session(webhook.Connected, 1, i+2)) // one client uses one queue, which has space for ten
	}
	if st := s.Stats(); st.Queued != 11 || st.Overflow != 19 {
		t.Errorf("%+v", st)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	s.EmitWait(ctx, session(webhook.Connected, 1, 99))
	waiting := make(chan struct{})
	go func() { s.EmitWait(context.Background(), session(webhook.Connected, 1, 100)); close(waiting) }()
	closeAll(t, s, 50*time.Millisecond)
	<-waiting // Close releases callers that wait for space
	s.Emit(session(webhook.Connected, 1, 101))
	if st := s.Stats(); st.Lost != 11 || st.Overflow != 22 || st.Queued != 0 || st.Delivered != 0 {
		t.Errorf("%+v", st)
	}
	closeAll(t, s, time.Minute) // Close may be repeated
}

// Undeliverable messages leave space for the other events: one client can cause any number of them.
func TestUndeliverableLeavesSpace(t *testing.T) {
	b := newBackend(t, func(int) (int, bool) { return 503, false })
	s := open(t, b.URL, 40)
	s.Emit(session(webhook.Connected, 1, 1))
	wait.Until(t, "a failed request", func() bool { return s.Stats().Failing })
	for i := range 20 {
		e := session(webhook.Undeliverable, 1, i+2)
		s.Emit(e)
	}
	for i := range 5 {
		s.Emit(session(webhook.Connected, 1, i+50))
	}
	if st := s.Stats(); st.Queued != 11 || st.Overflow != 15 {
		t.Errorf("%+v", st)
	}
	closeAll(t, s, time.Millisecond)
}

// TestRefusedForGood: an event that the back end always refuses must not block later events.
func TestRefusedForGood(t *testing.T) {
	b := newBackend(t, func(n int) (int, bool) {
		if n == 1 {
			return http.StatusUnprocessableEntity, false
		}
		return 0, false
	})
	s := open(t, b.URL, maxQueue, webhook.Disconnected)
	s.Emit(session(webhook.Connected, 1, 1)) // this kind of event is not enabled
	s.Emit(session(webhook.Disconnected, 1, 1))
	wait.Until(t, "a refused event", func() bool { return s.Stats().Refused == 1 })
	s.Emit(session(webhook.Disconnected, 1, 2))
	closeAll(t, s, time.Minute)
	if got := b.events(); len(got) != 1 || got[0].Epoch != 2 {
		t.Errorf("%+v", got)
	}
	if st := s.Stats(); st.Dropped() != 1 || st.Delivered != 1 {
		t.Errorf("%+v", st)
	}
}

func TestLargeRequestIsSplit(t *testing.T) {
	b := newBackend(t, func(n int) (int, bool) { return map[int]int{1: http.StatusRequestEntityTooLarge}[n], false })
	s := open(t, b.URL, maxQueue)
	s.Deliver([]webhook.Event{session(webhook.Connected, 1, 1), session(webhook.Connected, 1, 2), session(webhook.Connected, 1, 3)})
	closeAll(t, s, time.Minute)
	if got := b.events(); len(got) != 3 || b.requests != 3 {
		t.Errorf("%d requests brought %+v", b.requests, got)
	}
}

// TestIDs: two reports of the same event have the same id. Different events have different ids.
func TestIDs(t *testing.T) {
	alice, bob := wire.ClientID{ID: "alice"}, wire.ClientID{ID: "bob"}
	a := Session(webhook.Disconnected, "n1", alice, 7, "kicked")
	if b := Session(webhook.Disconnected, "n2", alice, 7, webhook.NodeLost); a.ID != b.ID {
		t.Error(a.ID, b.ID)
	}
	ids := map[string]bool{
		a.ID: true, Session(webhook.Connected, "n1", alice, 7, "").ID: true, Session(webhook.Disconnected, "n1", alice, 8, "").ID: true,
		Message("n1", alice, "x", wire.MessageID{Instance: 1, Counter: 2}, wire.Offline).ID: true,
		Message("n1", bob, "x", wire.MessageID{Instance: 1, Counter: 2}, wire.Offline).ID:   true,
		Message("n1", bob, "x", wire.MessageID{Instance: 1, Counter: 3}, wire.Offline).ID:   true,
	}
	if len(ids) != 6 {
		t.Error(ids)
	}
}

func TestConfig(t *testing.T) {
	for want, c := range map[string]struct {
		url, secret string
		events      []string
	}{
		"URL":        {"", secret, nil},
		"plain http": {"http://example.com/hook", secret, nil},
		"secret":     {"https://example.com/hook", "short", nil},
		`unknown event "born": want some of connected, disconnected, undeliverable`: {"https://example.com/hook", secret, []string{"born"}},
		"want https:": {"https://user@example.com/hook", secret, nil},
	} {
		if _, err := New(c.url, c.secret, c.events, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	for _, u := range []string{"http://127.0.0.1:1/x", "http://localhost/x", "http://[::1]:5/x", "https://example.com"} {
		if _, err := New(u, secret, nil, nil); err != nil {
			t.Error(err)
		}
	}
	if got := Shown("https://example.com/hook?key=secret"); got != "https://example.com/hook" {
		t.Error(got)
	}
	a, err := NewAsker("http://127.0.0.1:1/hook?key=hidden", secret)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	if err := a.Ask(t.Context(), 1, nil); err == nil || strings.Contains(err.Error(), "hidden") {
		t.Errorf("nobody is there: %v", err)
	}
	var none *Sender // a node without a webhook has a nil Sender
	none.Emit(session(webhook.Connected, 1, 1))
	if none.Wants(webhook.Connected) || none.Stats() != (Stats{}) || none.Close(t.Context()) != nil {
		t.Error("nil does something")
	}
}

func TestVerify(t *testing.T) {
	at := time.Unix(1_800_000_000, 0)
	raw := []byte(`{"events":[]}`)
	good := webhook.Sign(secret, at, raw)
	if want := "t=1800000000,v1="; !strings.HasPrefix(good, want) || len(good) != len(want)+64 {
		t.Fatal(good)
	}
	for name, tt := range map[string]struct {
		header string
		body   string
		now    time.Time
		ok     bool
	}{
		"good":        {good, string(raw), at.Add(time.Minute), true},
		"two secrets": {good + ",v1=00", string(raw), at, true},
		"old":         {good, string(raw), at.Add(time.Hour), false},
		"early":       {good, string(raw), at.Add(-time.Hour), false},
		"body":        {good, string(raw) + " ", at, false},
		"time":        {strings.Replace(good, "t=18", "t=17", 1), string(raw), time.Unix(1_700_000_000, 0), false},
		"empty":       {"", string(raw), at, false},
		"no sum":      {"t=1800000000", string(raw), at, false},
		"other":       {webhook.Sign(secret+"x", at, raw), string(raw), at, false},
	} {
		err := webhook.Verify(secret, tt.header, []byte(tt.body), tt.now, 5*time.Minute)
		if (err == nil) != tt.ok || err != nil && !errors.Is(err, webhook.ErrSignature) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// FuzzVerify: only the correct signature is accepted, and no input causes a panic.
func FuzzVerify(f *testing.F) {
	at := time.Unix(1_800_000_000, 0)
	f.Add(webhook.Sign(secret, at, []byte("x")), []byte("x"))
	f.Add("t=,v1=", []byte{})
	f.Add("t=1800000000,v1=zz,v1=", []byte("x"))
	f.Fuzz(func(t *testing.T, header string, raw []byte) {
		if webhook.Verify(secret, header, raw, at, time.Minute) != nil {
			return
		}
		_, rest, _ := strings.Cut(webhook.Sign(secret, at, raw), "v1=")
		if !strings.Contains(strings.ToLower(header), rest) && !strings.Contains(header, "t=") {
			t.Fatalf("%q is taken for %q", header, raw)
		}
	})
}
