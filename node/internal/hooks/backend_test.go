package hooks

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"imroute/node/webhook"
)

// TestProblems: operators hear of a back end that takes long, and then refuses an event.
func TestProblems(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		<-time.After(slow)
		w.WriteHeader(http.StatusBadRequest)
	}))
	defer s.Close()
	b, err := New(Config{URL: s.URL, Secret: "a secret of enough characters"}, func() string { return "n1" }, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close(t.Context())
	if p := b.Problems(); len(p) > 0 {
		t.Errorf("before any request: %q", p)
	}
	b.Sender().Deliver([]webhook.Event{{Event: webhook.Kept}})
	if p := b.Problems(); len(p) != 2 || !strings.Contains(p[0], "is slow at node n1") || !strings.Contains(p[1], "refused 1,") {
		t.Errorf("%q", p)
	}
	b.droppedUntil.Store(0) // some minutes later
	if p := strings.Join(b.Problems(), "; "); strings.Contains(p, "dropped") {
		t.Error(p)
	}
}
