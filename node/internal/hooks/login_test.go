package hooks

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"imroute/mesh/wire"
)

func TestLoginWebhookAnswers401(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error":"Authentication failed"}`, http.StatusUnauthorized)
	}))
	defer server.Close()
	cfg := Config{LoginURL: server.URL, Secret: "0123456789abcdef"}
	b, err := New(cfg, func() string { return "n1" }, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Permit(t.Context(), wire.ClientID{ID: "ann"}); wire.ErrorOf(err, wire.None).Code != wire.Busy {
		t.Errorf("a token gets %v, want busy", err)
	}
	if _, err := b.Authenticate(t.Context(), "lamp", "ann", "wrong"); wire.ErrorOf(err, wire.None).Code != wire.BadToken {
		t.Errorf("a password gets %v, want bad_token", err)
	}
	if err := b.Close(t.Context()); err != nil {
		t.Error(err)
	}
}
