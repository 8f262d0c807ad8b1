// Package readiness answers the probes of load balancers and supervisors on the port of a Go program.
package readiness

import (
	"context"
	"encoding/json"
	"net/http"
)

// Handler answers in the form of the admin API's /readyz. obstacles returns why the instance is not ready, or nothing.
func Handler(obstacles func(context.Context) []string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reasons := append([]string{}, obstacles(r.Context())...)
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		if len(reasons) > 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"ready": len(reasons) == 0, "reasons": reasons}) // the caller may be gone
	})
}
