package handler

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
)

// This file does the work of a whole node when the ids of its Go programs move: it tells the other nodes to
// wait for a successor, and lets the programs finish before the node stops. The move of a single id is in
// package gateway. node/hold/DESIGN.md explains the steps.

// Limits of tellOthers. A node that misses the notice of Announce answers offline until the successor holds the id.
const (
	noticesAtOnce = 32
	noticeWait    = 500 * time.Millisecond
)

// staleRoutes is how long other nodes may still send to an id that has left. A node that refuses these messages
// before it ends leaves none of them in doubt.
const staleRoutes = 250 * time.Millisecond

// Program is the node's own program, as hold.Program offers it.
type Program interface {
	Shutdown(context.Context)
	Streaming(wire.ClientID) bool
}

// MovesConfig names the parts of the node. Every field is required.
type MovesConfig struct {
	Self    wire.NodeID
	Table   *raftfsm.FSM
	Quorum  *quorum.Client
	Program Program
	Gateway *gateway.Gateway
	Starter *ondemand.Starter
	Router  *routing.Router
	Log     *slog.Logger
	Go      func(task func()) // the node waits for the task when it closes
}

// Moves is safe for concurrent use.
type Moves struct {
	cfg        MovesConfig
	ctx        context.Context
	notifying  chan struct{} // one place for each running tellOthers
	closing    atomic.Bool
	forwarding atomic.Int64 // calls of Forward whose messages are under way
	stuck      ondemand.StuckIDs
	last       atomic.Int64 // when an id last left, on the clock of package clock
}

// NewMoves returns the Moves of a node that ends with ctx.
func NewMoves(ctx context.Context, cfg MovesConfig) *Moves {
	return &Moves{cfg: cfg, ctx: ctx, notifying: make(chan struct{}, noticesAtOnce)}
}

// Announce makes all nodes wait for the successor of an id, unless a call would start one anyway.
func (m *Moves) Announce(id wire.ClientID) {
	m.last.Store(int64(clock.Now()))
	if m.cfg.Starter.Declared(id) {
		return
	}
	m.cfg.Router.Expect(id)
	m.tellOthers(wire.CallMoving, id)
}

// tellOthers gives the other nodes a notice, as far as they take it within noticeWait.
func (m *Moves) tellOthers(kind wire.CallKind, notice any) {
	ctx, cancel := context.WithTimeout(m.ctx, noticeWait)
	defer cancel()
	select {
	case m.notifying <- struct{}{}:
		defer func() { <-m.notifying }()
	case <-ctx.Done():
		return
	}
	allnodes.Each(m.cfg.Table.Nodes(), func(_ int, peer raftfsm.Node) {
		if peer.ID != m.cfg.Self && peer.State != raftfsm.Down {
			_ = m.cfg.Quorum.Ask(ctx, peer.ID, kind, notice, &struct{}{})
		}
	})
}

// ReportStuck notes an id whose handler does not return.
func (m *Moves) ReportStuck(id wire.ClientID) { m.stuck.Report(id) }

// Hints tells operators of those ids.
func (m *Moves) Hints() []string { return m.stuck.Hints() }

// Handle answers wire.CallMoving, which another node's Announce sends.
func (m *Moves) Handle(_ context.Context, _ wire.NodeID, id *wire.ClientID) (*struct{}, error) {
	m.cfg.Router.Expect(*id)
	return &struct{}{}, nil
}

// Finish lets the node's program, its guests and the holders of fenced slots give up their ids in good order. It
// takes at most half of the time that ctx has left. Other processes get no more than limit, and so does the node's
// program if ctx has no deadline.
func (m *Moves) Finish(ctx context.Context, limit time.Duration) {
	given := limit
	if deadline, ok := ctx.Deadline(); ok {
		given = time.Until(deadline) / 2
		limit = min(limit, given)
	}
	ctx, cancel := context.WithTimeout(ctx, given)
	defer cancel()
	remote, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	m.closing.Store(true)
	for s := range m.cfg.Gateway.Sessions {
		if s.Leased() {
			s.Goaway(wire.ShuttingDown, limit)
		}
	}
	m.cfg.Program.Shutdown(ctx)
	for m.hasSession(isRemote) && clock.Sleep(remote, 20*time.Millisecond) {
	}
	for m.forwarding.Load() > 0 && clock.Sleep(ctx, 20*time.Millisecond) {
	}
	if last := time.Duration(m.last.Load()); last != 0 {
		clock.Sleep(ctx, last+staleRoutes-clock.Now())
	}
}

// Closing reports whether Finish has begun.
func (m *Moves) Closing() bool { return m.closing.Load() }

// Pending reports whether a drain still waits for a program.
func (m *Moves) Pending() bool {
	return m.forwarding.Load() > 0 || m.hasSession(func(s *gateway.Session) bool {
		return s.HandsOver() && !m.cfg.Program.Streaming(s.Client()) || isGuest(s)
	})
}

func (m *Moves) hasSession(matches func(*gateway.Session) bool) bool {
	for s := range m.cfg.Gateway.Sessions {
		if matches(s) {
			return true
		}
	}
	return false
}

// isRemote reports whether another process holds the session's id under a lease.
func isRemote(s *gateway.Session) bool { return isGuest(s) || s.Leased() }

func isGuest(s *gateway.Session) bool {
	owner, _ := s.Program()
	return owner != nil
}
