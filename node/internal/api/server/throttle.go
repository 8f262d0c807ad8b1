package server

import "net/http"

// urgentPaths are how operators learn of an overload, so they do not wait behind a flood of other calls.
var urgentPaths = map[string]bool{"/healthz": true, "/readyz": true, "/metrics": true, "/v1/cluster": true, "/v1/overview": true}

func (s *Server) throttled(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !urgentPaths[r.URL.Path] {
			s.cfg.gate.Throttle()
		}
		h.ServeHTTP(w, r)
	})
}
