package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/transport/proxy"
)

// Server serves the API. Call New, Open and Close in this order, each once. Addr may be called from
// any goroutine.
type Server struct {
	// Fixed after construction.
	cfg     config
	log     *slog.Logger
	audit   *slog.Logger
	routes  []route
	calls   *quota.Pool // one slot for each in-flight call of an operator
	keyed   *quota.Pool // the same for keys without scope admin, so that programs leave room for operators
	watches *quota.Pool // one slot for each watch
	exports *quota.Pool
	bodies  *quota.Budget
	pages   *quota.Budget

	summary *guard.Log    // of what strangers can cause often
	audited *guard.Log    // the same for the audit log, and for programs
	refused atomic.Uint64 // requests without a valid token, or without the right

	// Fixed after Open.
	ln       net.Listener
	http     *http.Server
	base     context.Context // of every request
	cancel   context.CancelCauseFunc
	closing  chan struct{} // closed first, which ends the watches
	serveErr chan error    // gets one value when the accept loop has ended

	mu      sync.Mutex
	closed  bool           // guarded by mu
	running sync.WaitGroup // handlers; grows only under mu before closed
}

// New checks the configuration. It starts nothing.
func New(cfg Config) (*Server, error) { return newServer(withLimits(cfg)) }

func newServer(cfg config) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	audit := cmp.Or(cfg.Audit, cfg.Logger)
	return &Server{
		cfg: cfg, log: cfg.Logger, audit: audit, routes: table(),
		calls: quota.NewPool(cfg.MaxCalls), keyed: quota.NewPool(cfg.MaxCalls), watches: quota.NewPool(cfg.MaxWatches),
		bodies: quota.NewBudget(bodyBytes), pages: quota.NewBudget(pageBytes), exports: quota.NewPool(maxExports),
		closing: make(chan struct{}), serveErr: make(chan error, 1),
		summary: guard.NewLog(cfg.Logger), audited: guard.NewLog(audit),
	}, nil
}

// Open listens and serves until Close. It refuses an address that other machines can reach without
// TLS or in development mode. The error names the flags to set.
func (s *Server) Open() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.http != nil || s.closed {
		return errors.New("admin: the server was opened before")
	}
	// The address is resolved once. Otherwise a name could mean another address when the listener
	// opens.
	addr, err := net.ResolveTCPAddr("tcp", s.cfg.Bind)
	if err != nil {
		return fmt.Errorf("admin: Bind %q: %w", s.cfg.Bind, err)
	}
	if err := s.cfg.checkReach(addr); err != nil {
		return err
	}
	ln, err := s.cfg.Listen("tcp", addr.String())
	if err != nil {
		return fmt.Errorf("admin: cannot listen at %s: %w (is another node running there? choose another address with --admin)",
			s.cfg.Bind, err)
	}
	s.ln = &guard.Listener{Listener: ln, Conns: guard.NewConns(s.cfg.MaxConns, (s.cfg.MaxConns+3)/4), Log: s.summary}
	s.base, s.cancel = context.WithCancelCause(context.Background())
	s.http = &http.Server{
		Handler:           s.throttled(proxy.Handler(s)),
		TLSConfig:         s.cfg.TLS,
		ReadHeaderTimeout: s.cfg.HeaderTimeout,
		IdleTimeout:       s.cfg.IdleTimeout,
		MaxHeaderBytes:    16 << 10,
		// Only HTTP/1: one connection carries one call, so limits stay simple.
		Protocols:   new(http.Protocols),
		BaseContext: func(net.Listener) context.Context { return s.base },
		ConnContext: withConn,
		ErrorLog:    slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}
	s.http.Protocols.SetHTTP1(true)
	closeUnusedAtShutdown(s.http)
	go func() {
		if s.cfg.TLS != nil {
			s.serveErr <- s.http.ServeTLS(s.ln, "", "")
			return
		}
		s.serveErr <- s.http.Serve(s.ln)
	}()
	s.log.Info("admin API listens", "addr", ln.Addr().String(), "tls", s.cfg.TLS != nil, "dev_mode", s.cfg.DevMode)
	return nil
}

// Addr returns the address of the listener, or "" before Open.
func (s *Server) Addr() string {
	if s == nil { // there is no API
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ln == nil {
		return ""
	}
	return s.ln.Addr().String()
}

// Refused returns how many requests came without a valid token, or without the right to their
// call.
func (s *Server) Refused() uint64 { return s.refused.Load() }

// Close accepts no more requests and ends each watch with a last line. In-flight calls may finish
// until ctx ends. Then Close cuts them off and returns ctx's error.
//
// Every goroutine has ended when Close returns. A second Close does nothing, and neither does one
// before Open.
func (s *Server) Close(ctx context.Context) error {
	s.mu.Lock()
	idle := s.http == nil || s.closed
	s.closed = true
	s.mu.Unlock()
	if idle {
		return nil
	}
	close(s.closing)
	err := s.http.Shutdown(ctx)
	if err != nil {
		s.cancel(errShutdown)
		_ = s.http.Close() // only errors of connections that are closed anyway
	}
	s.running.Wait()
	s.cancel(errShutdown)
	if serr := <-s.serveErr; !errors.Is(serr, http.ErrServerClosed) {
		err = errors.Join(err, fmt.Errorf("admin: %w", serr))
	}
	return err
}

var errShutdown = admin.Errorf(admin.StatusUnavailable, "the node is shutting down").WithHint("ask another node")

// begin counts a handler, unless the server is closing.
func (s *Server) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	s.running.Add(1)
	return true
}

// writeDeadline sets the time limit for the answer, or for the next piece of a stream.
func (s *Server) writeDeadline(w http.ResponseWriter, d time.Duration) {
	// An error means that the connection is gone. The next write reports that.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(d))
}

// connKey is the context key for the connection of a request.
type connKey struct{}

// errNoPlace answers a connection that has lost its place to a newer one.
var errNoPlace = admin.Errorf(admin.StatusUnavailable, "too many connections are open").WithHint("try again in a moment")

func withConn(ctx context.Context, over net.Conn) context.Context {
	c := over
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	guard.DismissHTTP(c, over, "application/json", noPlaceBody())
	return context.WithValue(proxy.WithConn(ctx, c), connKey{}, c)
}

var noPlaceBody = sync.OnceValue(func() string {
	raw, _ := encode(errNoPlace.Body()) // numbers and texts: it cannot fail
	return string(raw)
})

// trust keeps the connection of a request open until done is called, even if places run short. All
// other connections are idle, or belong to strangers. If ok is false, the connection has just lost
// its place, and the caller is being told that nothing was done.
func trust(ctx context.Context) (done func(), ok bool) {
	c, ok := ctx.Value(connKey{}).(*guard.Conn)
	if !ok {
		return func() {}, true // a test without a connection
	}
	c.Trust(true)
	return func() { c.Trust(false) }, !c.Dismissed()
}

// crowded reports whether the connection of a request should end with its answer.
func crowded(ctx context.Context) bool {
	c, ok := ctx.Value(connKey{}).(*guard.Conn)
	return ok && c.Crowded()
}
