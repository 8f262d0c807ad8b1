package metrics

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// goneReader is the connection of a reader that has given up.
type goneReader struct{ http.ResponseWriter }

func (goneReader) Write([]byte) (int, error) {
	return 0, &net.OpError{Op: "write", Net: "tcp", Err: net.ErrClosed}
}

func TestOnlyBadMetricsAreLogged(t *testing.T) {
	twice := false
	m := New(func(v *Values) {
		Gauge(v, "imroute_sessions", "Sessions.", 12)
		if twice {
			Gauge(v, "imroute_sessions", "Sessions.", 12)
		}
	})
	if err := m.Register(); err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	handler := m.Handler(slog.New(slog.NewTextHandler(&log, nil)))
	request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil)

	handler.ServeHTTP(goneReader{httptest.NewRecorder()}, request)
	if log.Len() > 0 {
		t.Errorf("a reader that gave up was logged: %s", &log)
	}
	twice = true
	handler.ServeHTTP(httptest.NewRecorder(), request)
	if !strings.Contains(log.String(), "imroute_sessions") {
		t.Errorf("a doubled metric was not logged: %q", &log)
	}
}
