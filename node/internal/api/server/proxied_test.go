package server

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"imroute/node/admin"
)

// TestPathHeader: the header restores what a proxy has decoded, and cannot name another endpoint.
func TestPathHeader(t *testing.T) {
	const arrived = "/v1/routes/ann/phone"
	for stated, want := range map[string]string{
		"":                       arrived,
		"/v1/routes/ann%2Fphone": "/v1/routes/ann%2Fphone",
		"/v1/bans/ann%2Fphone":   arrived,
		"/v1/routes/ann%2":       arrived,
	} {
		r := httptest.NewRequest(http.MethodGet, arrived, nil)
		r.Header.Set(admin.PathHeader, stated)
		if got := escapedPath(r); got != want {
			t.Errorf("%q: %s, want %s", stated, got, want)
		}
	}
}
