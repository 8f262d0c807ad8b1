package faults

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/webhook"
)

// The first word of a text says how the back end treats its event.
const (
	textAccepted = "accepted"
	textRefused  = "refused"  // always answered with 400
	textStumbles = "stumbles" // answered with 500 during stumbleFor
	textFails    = "fails"    // answered with 500 until failsUntil
)

const (
	stumbleFor = 3 * time.Second
	// slowEvent is the time for each event while the back end is slow. A full batch takes longer
	// than a node waits.
	slowEvent = 100 * time.Millisecond

	webhookSecret = "the secret of a test's back end"
)

// condition is the state of a back end.
type condition int

const (
	working condition = iota
	slow
	unavailable // answers 503
	crashing    // closes each connection without an answer
)

// backEnd receives the webhooks of a cluster. Several goroutines may use it.
type backEnd struct {
	url string

	mu         sync.Mutex
	condition  condition
	firstSeen  map[string]time.Time // by text
	evidence   webhookEvidence
	failsUntil time.Time
}

// serveBackEnd serves on l until the test ends.
func serveBackEnd(t testing.TB, l net.Listener) *backEnd {
	b := &backEnd{url: "http://" + l.Addr().String(), firstSeen: map[string]time.Time{}}
	server := &http.Server{Handler: b}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // it returns only after Close
	t.Cleanup(func() {
		_ = server.Close()
		serving.Wait()
	})
	return b
}

func (b *backEnd) note(change func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change()
}

func (b *backEnd) become(c condition) { b.note(func() { b.condition = c }) }

// failFor lets the events of textFails fail from now on. A node drops them after some minutes.
func (b *backEnd) failFor(d time.Duration) { b.note(func() { b.failsUntil = time.Now().Add(d) }) }

// snapshot returns the evidence so far. Later entries are appended and do not change it.
func (b *backEnd) snapshot() (e webhookEvidence) {
	b.note(func() { e = b.evidence })
	return e
}

func (b *backEnd) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	raw, err := io.ReadAll(r.Body)
	if err != nil {
		return // the node has died, or given up
	}
	var body struct{ Events []webhook.Event }
	if err = webhook.Verify(webhookSecret, r.Header.Get(webhook.SignatureHeader), raw, time.Now(), 0); err == nil {
		err = json.Unmarshal(raw, &body)
	}
	var now condition
	b.note(func() { now = b.condition })
	switch {
	case err != nil:
		b.note(func() { b.evidence.Unreadable = append(b.evidence.Unreadable, err.Error()) })
		w.WriteHeader(http.StatusForbidden)
	case now == unavailable:
		w.WriteHeader(http.StatusServiceUnavailable)
	case now == crashing:
		panic(http.ErrAbortHandler)
	case now == slow && !clock.Sleep(r.Context(), time.Duration(len(body.Events))*slowEvent):
	default:
		w.WriteHeader(b.take(body.Events))
	}
}

// take accepts all events of a request or none, and returns the status of the answer.
func (b *backEnd) take(events []webhook.Event) (status int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range events {
		switch treatment(e.Text) {
		case textRefused:
			return http.StatusBadRequest
		case textFails:
			if time.Now().Before(b.failsUntil) {
				return http.StatusInternalServerError
			}
		case textStumbles:
			if b.firstSeen[e.Text].IsZero() {
				b.firstSeen[e.Text] = time.Now()
			}
			if time.Since(b.firstSeen[e.Text]) < stumbleFor {
				return http.StatusInternalServerError
			}
		}
	}
	// The readers of the workload are away only now and then, so their events prove nothing.
	events = slices.DeleteFunc(events, func(e webhook.Event) bool { return slices.Contains(readers, e.Client) })
	b.evidence.Accepted = append(b.evidence.Accepted, events...)
	return http.StatusNoContent
}

func treatment(text string) string {
	word, _, _ := strings.Cut(text, " ")
	return word
}
