package server

import (
	"cmp"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"imroute/node/admin"
)

// maxProfile is the longest profile or trace.
const maxProfile = 5 * time.Minute

func (s *Server) openAPI(r *request, w http.ResponseWriter) {
	err := cmp.Or(r.readQuery(), r.body(&struct{}{}))
	r.bodyRoom.Release()
	if err != nil {
		s.fail(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/yaml")
	s.writeDeadline(w, s.cfg.WriteTimeout)
	_, _ = w.Write(admin.OpenAPI) // a caller that is gone needs no answer
}

func (s *Server) console(r *request, w http.ResponseWriter) {
	s.writeDeadline(w, s.cfg.WriteTimeout)
	s.cfg.Console.ServeHTTP(w, r.Request)
}

func (s *Server) metrics(r *request, w http.ResponseWriter) {
	s.writeDeadline(w, s.cfg.CallTimeout)
	s.cfg.Metrics.ServeHTTP(w, r.Request)
}

// pprof serves the runtime's profiles, under authentication.
func (s *Server) pprof(r *request, w http.ResponseWriter) {
	if v := r.URL.Query().Get("seconds"); v != "" {
		if n, err := strconv.ParseFloat(v, 64); err != nil || !(n >= 0 && n <= maxProfile.Seconds()) {
			s.fail(w, badRequest("parameter %q is %q: want a number from 0 to %d", "seconds", v, int(maxProfile.Seconds())))
			return
		}
	}
	s.writeDeadline(w, maxProfile+s.cfg.CallTimeout)
	switch r.URL.Path {
	case "/debug/pprof/cmdline":
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, withoutValues(os.Args)) // the caller may be gone
	default:
		serveProfiles(w, r.Request)
	}
}

// withoutValues is the command line with only the names of flags. Their values include
// secrets, and the password of the database.
func withoutValues(args []string) string {
	var shown []string
	inFlags := false
	for _, arg := range args {
		switch name, _, hasValue := strings.Cut(arg, "="); {
		case strings.HasPrefix(arg, "--") && hasValue:
			arg, inFlags = name+"=xxxxx", true
		case strings.HasPrefix(arg, "--"):
			inFlags = true
		case inFlags:
			arg = "xxxxx"
		}
		shown = append(shown, arg)
	}
	return strings.Join(shown, "\x00")
}
