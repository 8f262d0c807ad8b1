package gateway

import (
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
	"imroute/node/internal/transport/overload"
)

// This file connects the gateway to package overload, which orders the node's work under overload.

func (g *Gateway) newGate() *overload.Gate {
	return overload.New(overload.Config{
		Timeout: g.cfg.handshakeTimeout, MaxLag: g.cfg.MaxLag, Shared: !g.cfg.OwnProcess, Host: gateHost{g},
	})
}

// gateHost implements overload.GatedNode.
type gateHost struct{ *Gateway }

func (g gateHost) OverRate() bool { return g.isOverRate() }
func (g gateHost) Delayed()       { g.st.Paced.Add(1) }
func (g gateHost) Shed()          { g.st.drop(dropShed, 1) }

// With manySlowLogins that have each waited for the cluster for slowLogin, further ones would only time out.
const (
	slowLogin      = time.Second
	manySlowLogins = 32
)

func (g gateHost) Overdue() bool {
	return g.slowLogins.Load() >= manySlowLogins || g.cfg.Backend.Overdue()
}

// watchLogin counts a registration while it is slow, until done is called.
func (g *Gateway) watchLogin() (done func()) {
	slow := time.AfterFunc(slowLogin, func() { g.slowLogins.Add(1) })
	return func() {
		if !slow.Stop() {
			g.slowLogins.Add(-1)
		}
	}
}

// behindGate returns l with its connections in the gate's order.
func (g *Gateway) behindGate(l net.Listener, e transport.Encryption) net.Listener {
	gated := g.gate.Listener(l, e.Abandoned)
	g.loops.Go(gated.Run)
	return gated
}

// Shedding reports whether the node has lately kept clients waiting for seconds, or turned them away,
// because it has more work than it can do.
func (g *Gateway) Shedding() bool { return g.gate.Shedding() }

// Throttle makes a request that arrives elsewhere take turns with those of clients, while the node is
// overloaded. With accept it is for a new connection, which never waits, because it may bring a health check.
func (g *Gateway) Throttle(accept bool) {
	if !accept {
		g.gate.Throttle(nil)
	}
}

// awaitLoginTurn precedes the check of a connection's login.
func (l *loginState) awaitLoginTurn() *wire.Error {
	stage := overload.Beginning
	if l.s.g.tlsOf(l.s.conn.front) != nil {
		stage = overload.Continuing
	}
	if l.passGate(stage) {
		return nil
	}
	return &wire.Error{Code: wire.Busy, Text: textLoginRate}
}

func (l *loginState) passGate(stage overload.Stage) bool {
	return l.s.role.program != nil || l.s.g.gate.Pass(stage)
}

// throttle precedes each request after the login. Pings and acknowledgements must not wait, or clients
// would give up their connections.
func (r *reader) throttle() {
	s := r.s
	if s.role.program != nil {
		return
	}
	if s.g.gate.Throttling() { // otherwise the request does not wait
		s.PongEarly()
	}
	s.g.gate.Throttle(&r.credit)
}
