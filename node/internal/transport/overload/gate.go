// Package overload gives a node's work an order: Raft and leases first, then connected clients, then new
// ones.
//
// Go's scheduler has no priorities, so a heartbeat waits behind every goroutine that is ready to run.
// The gate keeps that queue short: surplus work waits here instead, where it costs no processor time.
// It knows no rates, and so it adapts to any machine or CPU quota. See DESIGN.md.
package overload

import (
	"context"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Config has the settings of a Gate. Every field is required, and no function may block.
type Config struct {
	Timeout time.Duration // the longest wait for a login's first turn
	MaxLag  time.Duration // a longer wait for the scheduler throttles connected clients
	Shared  bool          // the process may have other work than the node's: see foreignLag
	Host    GatedNode
}

// GatedNode is the node behind a Gate.
type GatedNode interface {
	Overdue() bool  // whether the cluster is late with this node's lease, or with many registrations
	OverRate() bool // whether the next login would be refused anyway

	Delayed() // counts a pause in the admission of new clients
	Shed()    // counts a connection that is closed unserved
}

// Gate is shared by all listeners of a node. Its methods are safe for concurrent use.
type Gate struct {
	cfg          Config
	start        time.Time
	schedulerLag func() time.Duration
	logins       turnstile
	traffic      turnstile

	quietLobby, bulkLobby chan struct{} // see passTraffic

	// Moments on the clock of now.
	congestedUntil atomic.Int64 // new clients have a standing queue
	backlogUntil   atomic.Int64 // connected clients have one
	sheddingUntil  atomic.Int64
	throttledSince atomic.Int64
	throttledUntil atomic.Int64 // 0: connected clients pass unchecked
	probedAt       atomic.Int64 // when the last probe of the scheduler began
	probing        atomic.Bool

	foreign foreignLag
}

// Stage is how far a login has come. A later stage goes first, so that work already done is not lost.
type Stage int

const (
	Continuing Stage = iota // has had a turn
	Beginning               // has sent its first message
	arriving                // has only connected
	stages
)

const (
	// A wait of congestedAfter shows a standing queue, and one of sheddingAfter is reported to operators.
	congestedAfter = 250 * time.Millisecond
	sheddingAfter  = 2 * time.Second
	// calmAfter is how long a state of overload outlasts its last sign.
	calmAfter = 3 * time.Second

	// tricklePause follows each slice of work while the gate is narrow.
	tricklePause = 50 * time.Millisecond
	// longestTurn is how long Compute may keep other logins waiting.
	longestTurn = 100 * time.Millisecond
	// loginCharge is the least that a turn counts for, since it causes work on other goroutines.
	loginCharge = 100 * time.Microsecond
)

// New returns an open gate. It has no goroutine.
func New(cfg Config) *Gate {
	g := &Gate{cfg: cfg, start: time.Now(), schedulerLag: schedulerLag}
	g.logins.places, g.logins.pause = g.loginPlaces, g.pauseLogins
	g.logins.queues[Beginning].policy = &policy{gate: g, timeout: cfg.Timeout}
	g.traffic.places, g.traffic.pause = func() int { return trafficPlaces }, g.pauseTraffic
	g.quietLobby, g.bulkLobby = make(chan struct{}, lobbySize), make(chan struct{}, lobbySize)
	return g
}

// Close ends all waits. Nobody gets a turn afterwards.
func (g *Gate) Close() {
	g.logins.close()
	g.traffic.close()
}

// Shedding reports whether the node has lately kept clients waiting for seconds, or turned them away.
func (g *Gate) Shedding() bool { return g.before(&g.sheddingUntil) }

// Turn is the right to compute. Its holder must not wait for anything until End.
type Turn struct {
	gate  *Gate
	began time.Duration
}

// Enter waits for a turn for the client on c. gone reports without waiting whether that client has left.
// Enter returns nil if the connection is to be closed.
func (g *Gate) Enter(stage Stage, c net.Conn, gone func(net.Conn) bool) *Turn {
	if !g.logins.acquire(stage, entry{conn: c, gone: gone}) {
		return nil
	}
	return &Turn{g, g.now()}
}

// End must be called once. It does nothing for a nil turn.
func (t *Turn) End() {
	if t != nil {
		t.gate.logins.release(max(t.gate.now()-t.began, loginCharge))
	}
}

// Pass waits for a turn and ends it at once. It precedes a step of a login that may block, and returns
// false if the login is to be refused.
func (g *Gate) Pass(stage Stage) bool {
	ok := g.logins.acquire(stage, entry{})
	if ok {
		g.logins.release(g.chargeFor(stage))
	}
	return ok
}

// chargeFor makes each new client count for more while the node is in trouble. A login without TLS takes
// almost no time in its turns, but its registration is work for every node.
func (g *Gate) chargeFor(stage Stage) time.Duration {
	if stage == arriving && (g.cfg.Host.Overdue() || g.before(&g.throttledUntil)) {
		return slice / 2
	}
	return loginCharge
}

type contextKey struct{}

// Context returns a context for a login, in which Compute finds g.
func (g *Gate) Context(ctx context.Context) context.Context {
	return context.WithValue(ctx, contextKey{}, g)
}

// Compute runs a costly step of a login in a turn, such as a password hash. So no further logins begin
// while such steps pile up. It returns false, without running the step, if ctx has ended by then.
func Compute(ctx context.Context, step func()) bool {
	if g, ok := ctx.Value(contextKey{}).(*Gate); ok {
		end := sync.OnceFunc(g.Enter(Continuing, nil, nil).End)
		defer end()
		defer time.AfterFunc(longestTurn, end).Stop()
	}
	if ctx.Err() != nil {
		return false
	}
	step()
	return true
}

// loginPlaces leaves processors free during a crowd, because only an idle one notices packets at once.
func (g *Gate) loginPlaces() int {
	procs := runtime.GOMAXPROCS(0)
	if g.before(&g.congestedUntil) {
		return max(1, procs*3/4)
	}
	return procs
}

// pauseLogins leaves logins a share of each place, however busy the node stays. It sleeps only if processor
// time is short, so an idle node refuses clients at once.
func (g *Gate) pauseLogins() (allowance time.Duration) {
	held, foreign := g.yield()
	allowance = max(slice, held/8, foreign/2)
	if held > 0 || g.before(&g.congestedUntil) {
		g.cfg.Host.Delayed()
		if g.cfg.Host.Overdue() || g.cfg.Host.OverRate() || g.before(&g.backlogUntil) {
			time.Sleep(tricklePause)
			allowance = slice
		}
	}
	return allowance * time.Duration(g.loginPlaces())
}

func (g *Gate) now() time.Duration              { return time.Since(g.start) }
func (g *Gate) before(until *atomic.Int64) bool { return int64(g.now()) < until.Load() }
func (g *Gate) prolong(until *atomic.Int64)     { until.Store(int64(g.now() + calmAfter)) }
