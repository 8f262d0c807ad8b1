package handler

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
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

// staleRoutes is how long other nodes may still send to an id that has left. A node that refuses these messages
// before it ends leaves none of them in doubt.
const staleRoutes = 250 * time.Millisecond

// Program is the node's own program, as program.Program offers it.
type Program interface {
	Shutdown(context.Context)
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
	Awaited func() int        // counts the replay lists that their next sessions have yet to fetch
	Go      func(task func()) // the node waits for the task when it closes
}

// Moves is safe for concurrent use.
type Moves struct {
	cfg        MovesConfig
	ctx        context.Context
	notices    notices
	closing    atomic.Bool
	forwarding atomic.Int64 // calls of Forward whose messages are under way
	relocated  atomic.Bool  // a guest has taken an id away while the node closes
	stuck      ondemand.StuckIDs
	last       atomic.Int64 // when an id last left, on the clock of package clock
}

// NewMoves returns the Moves of a node that ends with ctx.
func NewMoves(ctx context.Context, cfg MovesConfig) *Moves {
	m := &Moves{cfg: cfg, ctx: ctx}
	m.notices = notices{
		ctx: ctx, others: m.others, apply: m.apply, send: m.sendNotices, start: cfg.Go,
		open: map[Notice]int{}, waiting: map[wire.NodeID]*noticeBatch{},
	}
	return m
}

// Announce makes all nodes wait for the successor of an id, unless a call would start one anyway.
func (m *Moves) Announce(id wire.ClientID) {
	m.last.Store(int64(clock.Now()))
	if m.cfg.Starter.OnDemand(id) {
		return
	}
	m.notices.begin(Notice{Client: id})
	m.notices.end(Notice{Client: id})
}

// Relocated implements gateway.Moves.
func (m *Moves) Relocated() {
	m.last.Store(int64(clock.Now()))
	m.relocated.Store(m.Closing())
}

func (m *Moves) others() (up []wire.NodeID) {
	for _, peer := range m.cfg.Table.Nodes() {
		if peer.ID != m.cfg.Self && peer.State != raftfsm.Down {
			up = append(up, peer.ID)
		}
	}
	return up
}

func (m *Moves) sendNotices(to wire.NodeID, some []Notice) error {
	ctx, cancel := context.WithTimeout(m.ctx, noticeWait)
	defer cancel()
	return m.cfg.Quorum.Ask(ctx, to, wire.CallMoves, some, &struct{}{})
}

// HandleNotices answers wire.CallMoves.
func (m *Moves) HandleNotices(_ context.Context, _ wire.NodeID, some *[]Notice) (*struct{}, error) {
	for _, n := range *some {
		m.apply(n)
	}
	return &struct{}{}, nil
}

func (m *Moves) apply(n Notice) {
	switch {
	case n.Epoch == 0:
		m.cfg.Router.Expect(n.Client)
	case n.Over:
		m.cfg.Router.StopYielding(n.Client, n.Epoch)
	default:
		m.cfg.Router.Yield(n.Client, n.Epoch)
	}
}

// ReportStuck notes an id whose handler does not return.
func (m *Moves) ReportStuck(id wire.ClientID) { m.stuck.Report(id) }

// Hints tells operators of those ids.
func (m *Moves) Hints() []string { return m.stuck.Hints() }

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
	for (m.hasSession(isRemote) || m.relocated.Load() && m.cfg.Awaited() > 0) && clock.Sleep(remote, 20*time.Millisecond) {
	}
	for (m.Forwarding() > 0 || m.cfg.Router.HoldsAnswers()) && clock.Sleep(ctx, 20*time.Millisecond) {
	}
	if last := time.Duration(m.last.Load()); last != 0 {
		clock.Sleep(ctx, last+staleRoutes-clock.Now())
	}
}

// Closing reports whether Finish has begun.
func (m *Moves) Closing() bool { return m.closing.Load() }

// Pending reports whether a drain still waits for a program.
func (m *Moves) Pending() bool {
	return m.Forwarding() > 0 || m.hasSession(func(s *gateway.Session) bool { return s.HandsOver() || isGuest(s) })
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
