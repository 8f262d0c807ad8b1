package server

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/base/quota"
)

// request is one call of a handler.
type request struct {
	*http.Request
	ctx     context.Context // the request's context, limited to CallTimeout
	s       *Server
	service *api.Service
	rt      *route
	params  map[string]string // of the path
	q       url.Values        // parameters behind "?", see readQuery
	in      string            // the tenant that the parameters or the body mean, see request.tenant
	raw     []byte            // the body, once request.body has read it
	w       http.ResponseWriter
	who     caller
	status  int   // of a result; a handler may change it from 200
	audit   []any // what the audit line says about the change

	bodyRoom, pageRoom quota.Share // see memory.go
}

// note adds fields to the audit line: names and values in turn.
func (r *request) note(fields ...any) { r.audit = append(r.audit, fields...) }

// find returns the route and its parameters, or an error for the caller. The path's segments are compared
// before they are decoded, so an encoded client id is never taken for an endpoint. http.ServeMux decodes
// first, and removes "%2E%2E" and "//".
func (s *Server) find(method, escaped string) (*route, map[string]string, *admin.Error) {
	parts := strings.Split(escaped, "/")
	var allowed []string
	for i := range s.routes {
		rt := &s.routes[i]
		params, ok := rt.match(parts)
		if !ok {
			continue
		}
		if rt.method == method || method == http.MethodHead && rt.method == http.MethodGet && rt.stream == nil {
			return rt, params, nil
		}
		allowed = append(allowed, rt.method)
	}
	if allowed != nil {
		slices.Sort(allowed)
		return nil, nil, admin.Errorf(admin.StatusMethod, "%s is not possible here", method).
			WithHint("use %s", strings.Join(slices.Compact(allowed), " or "))
	}
	e := admin.Errorf(admin.StatusNotFound, "there is no endpoint %s", escaped)
	switch at := strings.Index(escaped, "/v1/"); {
	case at > 0:
		_ = e.WithHint("a proxy must remove its prefix %s from the path", escaped[:at])
	case at == 0 && len(parts) > 4:
		_ = e.WithHint("in a path, the '/' of an id is written %%2F, and a proxy must not decode it")
	}
	return nil, nil, e
}

// escapedPath returns the path of a request as its caller escaped it. The header counts only if it
// decodes to the path that a proxy has seen and may have checked.
func escapedPath(r *http.Request) string {
	stated := r.Header.Get(admin.PathHeader)
	if decoded, err := url.PathUnescape(stated); err == nil && stated != "" && decoded == r.URL.Path {
		return stated
	}
	return r.URL.EscapedPath()
}

func (rt *route) match(parts []string) (params map[string]string, ok bool) {
	for i, want := range rt.parts {
		switch {
		case want == "*":
			return params, len(parts) > i
		case i >= len(parts):
			return nil, false
		case strings.HasPrefix(want, "{"):
			v, _ := url.PathUnescape(parts[i]) // escapedPath is always valid
			if v == "" {
				return nil, false
			}
			if parts[i] == "=." || parts[i] == "=.." { // browsers remove these two names from a path, even if they are escaped
				v = v[1:]
			}
			if params == nil {
				params = map[string]string{}
			}
			params[strings.Trim(want, "{}")] = v
		case want != parts[i]:
			return nil, false
		}
	}
	return params, len(parts) == len(rt.parts)
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, hr *http.Request) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	if crowded(hr.Context()) {
		h.Set("Connection", "close")
	}
	if hr.ContentLength != 0 {
		// The deadline limits the handler's reading. It also limits net/http, which reads a body
		// that no handler wanted.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(s.cfg.HeaderTimeout))
	}
	if !s.begin() {
		s.fail(w, errShutdown)
		return
	}
	defer s.running.Done()

	arrived := time.Now()
	rt, params, bad := s.find(hr.Method, escapedPath(hr))
	var who caller
	if rt == nil || !rt.open {
		// Only authenticated callers learn which endpoints exist.
		var refused *admin.Error
		if who, refused = s.authenticate(hr); refused == nil && rt != nil {
			refused = who.may(rt.scope)
		}
		if refused != nil {
			s.refused.Add(1)
			line := append(who.attrs(), "action", "access", "result", string(refused.Status), "remote", hr.RemoteAddr, "err", refused.Text,
				slog.Group("about", "method", hr.Method, "path", hr.URL.Path))
			s.audited.Write(slog.LevelWarn, string(refused.Status), "audit", line...)
			if refused.Status == admin.StatusUnauthorized {
				h.Set("WWW-Authenticate", `Bearer realm="imroute"`)
			}
			s.fail(w, refused)
			return
		}
		done, ok := trust(hr.Context())
		defer done()
		if !ok {
			s.fail(w, errNoPlace)
			return
		}
	}
	if bad != nil {
		s.fail(w, bad)
		return
	}
	if err := s.checkServing(hr.Context(), rt, who); err != nil {
		s.fail(w, asError(err))
		return
	}
	holder := who.claimant()
	hr = hr.WithContext(quota.With(hr.Context(), holder))
	r := &request{Request: hr, ctx: hr.Context(), s: s, service: s.cfg.Service, rt: rt, params: params, w: w, who: who, status: http.StatusOK}
	if rt.stream != nil {
		s.whileAllowed(r, w, func() {
			s.guard(r, func() { rt.stream(s, r, w) })
		})
		return
	}
	if !rt.open {
		calls := s.calls
		if !holder.Operator {
			calls = s.keyed
		}
		if !calls.TryTake(holder, 1) {
			h.Set("Retry-After", "1")
			s.fail(w, admin.Errorf(admin.StatusOverloaded, "too many calls are in flight").WithHint("try again in a moment"))
			return
		}
		defer calls.Give(holder, 1)
	}
	s.call(r, arrived)
}

// checkServing lets the routes that only report a state always pass, so that operators can see why a node does not serve.
func (s *Server) checkServing(ctx context.Context, rt *route, who caller) error {
	if rt.open || rt.scope == anyScope || rt.scope == wire.ScopeRead || rt.scope == wire.ScopeMetrics {
		return nil
	}
	if operatorReads := rt.method == http.MethodGet && who.claimant().Operator; !operatorReads && !rt.stopped {
		if why := s.cfg.gate.Superseded(); why != "" {
			return admin.Errorf(admin.StatusUnavailable, "%s", why)
		}
	}
	return s.cfg.gate.CheckLevel(ctx)
}

// call runs a handler and writes its answer. Its time counts from start, because the check of a key may have waited.
func (s *Server) call(r *request, start time.Time) {
	most := s.cfg.CallTimeout
	if r.rt.long {
		most = admin.LongCall
	}
	ctx, cancel := context.WithDeadline(r.Context(), start.Add(callTimeout(r.Request, most)))
	defer cancel()
	r.ctx = ctx
	var out any
	defer r.bodyRoom.Release()
	defer r.pageRoom.Release()
	err := r.readQuery()
	if err == nil {
		err = admin.Errorf(admin.StatusInternal, "the node failed at this request").
			WithHint("its log has the details; please report them")
		s.guard(r, func() { out, err = r.handleInOrder() })
	}
	var body encoded
	if err == nil {
		body, err = r.encodeAnswer(out)
	}
	var e *admin.Error
	if err != nil {
		e = asError(err)
		if r.Method == http.MethodGet && e.Hint == hints[e.Code] && (e.Code == wire.Timeout || e.Code == wire.Unknown) {
			e.Hint = readHint
		}
		if e.Status == admin.StatusInternal {
			s.log.Error("admin call failed", "method", r.Method, "path", r.URL.Path, "err", err)
		}
	}
	if r.rt.action != "" {
		s.auditLine(r, time.Since(start), e)
	}
	if e != nil {
		s.writeError(r.w, e)
		return
	}
	s.write(r.w, r.status, body)
}

// guard turns a panic into a log line. Variables that f should set keep their values.
func (s *Server) guard(r *request, f func()) {
	defer func() {
		if p := recover(); p != nil {
			if p == http.ErrAbortHandler {
				panic(p) // http.ErrAbortHandler cuts the connection on purpose
			}
			s.log.Error("admin handler panicked", "method", r.Method, "path", r.URL.Path, "panic", p, "stack", string(debug.Stack()))
		}
	}()
	f()
}

// encode makes one line of JSON. Lists and maps without elements are [] and {}, never null.
func encode(v any) ([]byte, error) {
	raw, err := json.Marshal(v, json.Deterministic(true))
	return append(raw, '\n'), err
}

func (s *Server) fail(w http.ResponseWriter, err error) { s.writeError(w, asError(err)) }

func (s *Server) writeError(w http.ResponseWriter, e *admin.Error) {
	raw, _ := encode(e.Body()) // numbers and texts: it cannot fail
	s.write(w, e.Status.HTTP(), encoded{json: raw})
}

func (s *Server) write(w http.ResponseWriter, status int, body encoded) {
	w.Header().Set("Content-Type", "application/json")
	s.writeDeadline(w, s.cfg.WriteTimeout)
	w.WriteHeader(status)
	body.writeTo(&renewing{w: w, renew: func() { s.writeDeadline(w, s.cfg.WriteTimeout) }})
}

const actionClientToken = "client-token.create"

// auditLine records the caller and the change. Messages are summarised, because a program may send
// thousands a second.
func (s *Server) auditLine(r *request, took time.Duration, e *admin.Error) {
	level, result := slog.LevelInfo, "ok"
	attrs := append(r.who.attrs(), "action", r.rt.action, "remote", r.RemoteAddr)
	if e != nil {
		level, result = slog.LevelWarn, string(e.Status)
		attrs = append(attrs, "err", e.Text)
		if e.Status == admin.StatusConflict && r.rt.action == actionClientToken {
			// imctl asks for a token before each login, to learn whether the cluster requires one.
			level = slog.LevelDebug
		}
	}
	attrs = append(attrs, "result", result, "took_ms", took.Milliseconds(), slog.Group("about", r.audit...))
	if r.rt.scope == wire.ScopeSend {
		s.audited.Write(level, fmt.Sprint(r.rt.action, result, r.who.attrs()), "audit", attrs...)
		return
	}
	s.audit.Log(r.Context(), level, "audit", attrs...)
}

// attrs name the API key of a caller. An operator with a node's token has none.
func (c caller) attrs() []any {
	if c.key == nil {
		return nil
	}
	return []any{"key", c.key.ID, "key_name", c.key.Name}
}

// callTimeout returns the shorter of CallTimeout and most of the caller's time-out. The answer has
// to arrive before the caller gives up.
func callTimeout(r *http.Request, ours time.Duration) time.Duration {
	ms, err := strconv.ParseInt(r.Header.Get(admin.TimeoutHeader), 10, 32)
	if err != nil || ms <= 0 {
		return ours
	}
	theirs := time.Duration(ms) * time.Millisecond
	return min(ours, theirs-min(theirs/5, 250*time.Millisecond))
}
