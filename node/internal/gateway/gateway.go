package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/idindex"
	"imroute/node/internal/telemetry/refusal"
	"imroute/node/internal/transport"
	"imroute/node/internal/transport/direct"
	"imroute/node/internal/transport/overload"
	"imroute/node/internal/transport/slotmux"
)

// Gateway owns the client listeners and all sessions. Several goroutines may call its methods. Open
// and Close are called once each, in this order.
type Gateway struct {
	services Services // fixed by Open

	// Fixed after construction.
	cfg      Config
	log      *slog.Logger
	start    time.Time     // deadlines are counted from here
	limiter  *rate.Limiter // of logins; nil: no limit
	attempts *rate.Limiter // to log in; nil: no limit
	tenants  *tenants      // nil: no limits
	gate     *overload.Gate
	conns    *guard.Conns
	summary  *guard.Log // of what strangers can cause often
	refusals refusal.Recorder
	origins  transport.Origins
	stop     chan struct{} // closed when Close begins
	pongs    chan *Session // see writePongs
	ownSlots *slotmux.Mux  // see ConnectSlot

	st            Stats
	leaseless     backoff.Crowd // unfinished writes
	directWrites  direct.Budget
	coarse        atomic.Int64 // now() at the last tick
	resumed       atomic.Int64 // see resumedAt
	lastMove      atomic.Int64 // on the clock of now(); 0: none. See drain.go
	slowLogins    atomic.Int64 // see watchLogin
	slots         slotCount
	sticky        stickyClients
	byID          idindex.Index[*Session] // from their opening until remove
	parked        atomic.Bool             // deliver frames of some session wait for the lease
	cutOff        atomic.Bool             // see noteCutOff
	refusing      atomic.Uint32           // why logins are refused; 0: they are not
	refusingSince atomic.Int64            // on the clock of now()

	refusingChanged atomic.Pointer[chan struct{}] // closed and replaced by SetAccepting

	wg      sync.WaitGroup // sessions and HTTP requests: see begin
	loops   sync.WaitGroup // listeners, and writePongs
	reserve *wire.Room     // memory that sessions share, for full queues and for large frames under way

	mu        sync.Mutex
	all       map[*Session]struct{}
	holders   map[*Session]struct{} // the clients that have asked for slots
	opened    bool
	closed    bool
	listeners map[string]net.Listener // by front; all WebSocket fronts share that of TransportWS
	servers   []*http.Server

	tickMu  sync.Mutex
	ticker  timer // nil before Open and after Close
	ticks   int
	ticking sync.WaitGroup // Close waits for a tick that has begun
}

// tick is how often the coarse clock moves. Reading that clock costs next to nothing.
const tick = 250 * time.Millisecond

// strangers is how many attempts to log in a gateway checks for each login that it may take.
// Attempts with wrong tokens would otherwise keep clients out.
const strangers = 10

// sparePlaces are connections beyond MaxConnections, in which a full node tells clients that it is.
const sparePlaces = 256

// New checks cfg and returns a gateway that does not listen yet.
func New(cfg Config) (*Gateway, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	origins, err := transport.ParseOrigins(cfg.AllowedOrigins)
	if err != nil {
		return nil, fmt.Errorf("gateway config: AllowedOrigins: %w", err)
	}
	places := cfg.MaxConnections + sparePlaces
	g := &Gateway{
		cfg: cfg, log: cfg.Logger, start: cfg.clock.Now(),
		conns: guard.NewConns(places, places/4), summary: guard.NewLog(cfg.Logger),
		origins: origins, stop: make(chan struct{}), pongs: make(chan *Session, maxPongs),
		all: make(map[*Session]struct{}), holders: make(map[*Session]struct{}), reserve: wire.NewRoom(cfg.queueReserve),
	}
	g.cfg.handshakeTimeout = cmp.Or(cfg.TimeToLogIn, cfg.handshakeTimeout)
	if g.refusals = cfg.Refusals; g.refusals == nil {
		g.refusals = refusal.NewLog(cfg.Logger, cfg.Trace)
	}
	g.gate, g.ownSlots = g.newGate(), slotmux.New(g.connectOwnSlots)
	g.sticky.byHost.Limit = stickyAddresses
	g.refusing.Store(uint32(wire.NoQuorum))
	g.refusingChanged.Store(new(make(chan struct{})))
	if l := cfg.Limits; l.File != "" || len(l.Tenants) > 0 || l.Limits != (Limits{}) {
		g.tenants = newTenants(cfg.Limits, cfg.Backend, g.reserve)
	}
	if cfg.LoginRate > 0 {
		g.limiter = rate.NewLimiter(rate.Limit(cfg.LoginRate), 2*cfg.LoginRate)
		g.attempts = rate.NewLimiter(strangers*rate.Limit(cfg.LoginRate), 2*strangers*cfg.LoginRate)
	}
	return g, nil
}

// Open listens. Logins are refused with NoQuorum until SetAccepting allows them.
func (g *Gateway) Open(ctx context.Context, services Services) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened || g.closed {
		return errors.New("gateway: opened before")
	}
	g.services = services
	if err := g.listenLocked(ctx); err != nil {
		return err
	}
	g.opened = true
	g.loops.Go(g.writePongs)
	g.refusingSince.Store(int64(g.now())) // no client has been refused before
	g.tickMu.Lock()
	g.ticker = g.cfg.clock.AfterFunc(tick, g.onTick)
	g.tickMu.Unlock()
	return nil
}

// Close stops listening, closes all sessions with ShuttingDown and returns when every goroutine has
// ended. If ctx ends first, Close cuts the connections and returns the cause. A Backend method that
// still blocks then holds up its own session only.
func (g *Gateway) Close(ctx context.Context) error {
	g.mu.Lock()
	if !g.closed {
		g.closed = true
		close(g.stop)
	}
	servers, listeners := g.servers, g.listeners
	g.mu.Unlock()
	for _, srv := range servers {
		_ = srv.Close()
	}
	closeAll(listeners)
	for _, s := range g.snapshot() {
		s.Close(wire.ShuttingDown, "")
	}
	g.gate.Close()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		g.wg.Wait()
		g.loops.Wait()
		g.ownSlots.Close()
		g.tickMu.Lock()
		if g.ticker != nil {
			g.ticker.Stop()
			g.ticker = nil
		}
		g.tickMu.Unlock()
		g.ticking.Wait()
	}()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		for _, s := range g.snapshot() {
			s.conn.Interrupt()
		}
		return context.Cause(ctx)
	}
}

// begin announces a goroutine that Close waits for; it ends with g.wg.Done. After Close began,
// begin returns false and the caller must do nothing more.
func (g *Gateway) begin() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed {
		g.wg.Add(1)
	}
	return !g.closed
}

// Addrs returns the addresses of the listeners. A listener that is off has an empty one.
func (g *Gateway) Addrs() (tcp, ws string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.addrLocked(transport.TCP), g.addrLocked(transport.WS)
}

// Addr returns the address of the listener of one of Config.Fronts, or "".
func (g *Gateway) Addr(front string) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.addrLocked(front)
}

func (g *Gateway) addrLocked(front string) string {
	if l := g.listeners[front]; l != nil {
		return l.Addr().String()
	}
	return ""
}

// Count returns the number of sessions that are logged in.
func (g *Gateway) Count() int { return int(g.st.sessions.Load()) }

// CountByPrefix returns how many sessions have each of some prefixes, and no longer one of them. See idindex.Index.Counts for the cost.
func (g *Gateway) CountByPrefix(prefixes []wire.ClientID) []int { return g.byID.Counts(prefixes) }

// FreeSessions returns how many more clients could log in.
func (g *Gateway) FreeSessions() int { return g.cfg.MaxSessions - g.Count() }

// Has reports whether s is still at the gateway. A session that is fenced stays until its connection
// is closed. Once Has is false, Count leaves s out.
func (g *Gateway) Has(s *Session) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, ok := g.all[s]
	return ok
}

// Capacity returns how many sessions the gateway can have, with its present slots.
func (g *Gateway) Capacity() int {
	slots, holders := g.slots.read()
	return min(g.cfg.MaxSessions+holders, g.cfg.MaxConnections+slots)
}

// Holders returns the clients that have logged in with slots.
func (g *Gateway) Holders() []*Session {
	g.mu.Lock()
	all := slices.Collect(maps.Keys(g.holders))
	g.mu.Unlock()
	return slices.DeleteFunc(all, func(s *Session) bool { return s.Epoch() == 0 || s.CloseCode() != wire.None })
}

// Stats returns the counters, which go on counting.
func (g *Gateway) Stats() *Stats { return &g.st }

// Sessions calls yield for every session that is logged in, until yield returns false. Sessions
// that come or go meanwhile may be missed or included. No lock is held.
func (g *Gateway) Sessions(yield func(*Session) bool) {
	for _, s := range g.snapshot() {
		if s.isLoggedIn() && !yield(s) {
			return
		}
	}
}

func (s *Session) isLoggedIn() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.phase == open && !s.closing
}

// closeTogether is the number of sessions that are closed before other goroutines may run. Each one wakes
// its reader and a writer, and Raft must not queue behind thousands of them.
const closeTogether = 8

func closeEach[T any](all []T, closeOne func(T)) {
	for i, s := range all {
		closeOne(s)
		if i%closeTogether == closeTogether-1 {
			runtime.Gosched()
		}
	}
}

// CloseAll closes every session, logged in or not, and returns when all are fenced. Sessions that
// are accepted meanwhile stay: call SetAccepting(false, …) first.
func (g *Gateway) CloseAll(code wire.Code) {
	all := g.snapshot()
	closeEach(all, func(s *Session) { s.Close(code, "") })
	for _, s := range all {
		<-s.fenced
	}
}

// SetAccepting accepts logins, or refuses them with code. Existing sessions stay.
func (g *Gateway) SetAccepting(accept bool, code wire.Code) {
	switch {
	case accept:
		code = wire.None
	case code == wire.None:
		code = wire.NoQuorum
	}
	if was := g.refusing.Swap(uint32(code)); wire.Code(was) == wire.None && code != wire.None {
		g.refusingSince.Store(int64(g.now()))
	}
	close(*g.refusingChanged.Swap(new(make(chan struct{}))))
}

// refusal returns why this node takes no logins at the moment, or nil.
func (g *Gateway) refusal() *wire.Error {
	if code := wire.Code(g.refusing.Load()); code != wire.None {
		return wire.Errorf(code, "this node takes no logins at the moment: try another one")
	}
	return nil
}

// now is the time since the gateway was made. coarseNow is now at the last tick.
func (g *Gateway) now() time.Duration       { return g.cfg.clock.Now().Sub(g.start) }
func (g *Gateway) coarseNow() time.Duration { return time.Duration(g.coarse.Load()) }

func (g *Gateway) onTick() {
	g.tickMu.Lock()
	if g.ticker == nil {
		g.tickMu.Unlock()
		return
	}
	g.ticks++
	second := g.ticks%int(time.Second/tick) == 0
	g.ticking.Add(1)
	defer g.ticking.Done()
	g.tickMu.Unlock()

	now := g.now()
	g.resumedAt(now)
	g.coarse.Store(int64(now))
	g.noteCutOff()
	if second && g.tenants != nil {
		g.tenants.second(int64(now))
	}
	switch {
	case !g.parked.Load():
	case g.cfg.Backend.LeaseLeft() > 0:
		g.Wake()
	default:
		for _, s := range g.snapshot() {
			s.writer.expireParked(now)
		}
	}
	g.tickMu.Lock()
	defer g.tickMu.Unlock()
	if g.ticker != nil {
		g.ticker.Reset(tick - sinceTick(g.cfg.clock.Now()))
	}
}

// sinceTick returns how far t is past a multiple of tick. The node's other periodic work runs at those moments.
func sinceTick(t time.Time) time.Duration { return t.Sub(t.Truncate(tick)) }

// Wake writes at once what waited for the lease. Call Wake when the lease holds again; the next
// tick does the same.
func (g *Gateway) Wake() {
	if !g.parked.Swap(false) {
		return
	}
	for _, s := range g.snapshot() {
		s.writer.unpark()
	}
}

func (g *Gateway) snapshot() []*Session {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := make([]*Session, 0, len(g.all))
	for s := range g.all {
		all = append(all, s)
	}
	return all
}

// admit starts a session on c. If the gateway is closing, admit closes c and returns false.
func (g *Gateway) admit(c conn) bool {
	s := newSession(g, c)
	g.mu.Lock()
	if g.closed {
		g.mu.Unlock()
		s.conn.close()
		return false
	}
	g.all[s] = struct{}{}
	g.wg.Add(1)
	g.mu.Unlock()
	g.st.Connections.Add(1)
	go s.loginState.run()
	return true
}

func (g *Gateway) remove(s *Session) {
	if epoch := s.Epoch(); epoch != 0 {
		g.byID.Delete(s.client, epoch)
	}
	g.mu.Lock()
	delete(g.all, s)
	delete(g.holders, s)
	g.mu.Unlock()
}
