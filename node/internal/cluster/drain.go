package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

const (
	drainSpread = 5 * time.Second // clients are asked to go over this time, not all at once
	routesWait  = 3 * time.Second // for the last logins elsewhere to take their routes

	// DrainGrace is the time from asking a client to go until its session is closed, unless others keep moving.
	DrainGrace = handover.DrainGrace

	// UsualStepDown is the least time that StepDown allows itself.
	UsualStepDown = drainSpread + DrainGrace + time.Second

	restartTime = 90 * time.Second // to step down and close; "imctl cluster restart" waits two minutes
)

// Clients are the sessions of this node's clients.
type Clients interface {
	// SetAccepting lets clients log in, or refuses them with code.
	SetAccepting(accept bool, code wire.Code)
	Count() int
	All() []Client
	// CanMove tells whether another node takes clients, or may do so.
	CanMove() bool
	// Moving tells whether clients keep arriving at other nodes, or returned messages still wait for a next holder.
	Moving() bool
	// Relocating tells whether a session belongs to a guest that takes its ids to another node by itself.
	Relocating(Client) bool
	// CloseAll closes every session and returns when nothing more is delivered to any.
	CloseAll(code wire.Code)
}

// Client is a session that can be asked to go.
type Client interface {
	Client() wire.ClientID
	// Program reports whether the session belongs to a Go program: that of this node, or a guest.
	Program() (owner any, ok bool)
	// HandsOver reports whether the session finishes its work before its id moves.
	HandsOver() bool
	// Leased reports whether the session is a fenced slot.
	Leased() bool
	// WaitsForWork is Program.WaitsForWork for a fenced slot, or for an id of a guest.
	WaitsForWork(left time.Duration) bool
	// Goaway asks the client to connect elsewhere, and closes the session with code after the given
	// time.
	Goaway(code wire.Code, after time.Duration)
}

// admission lets clients log in while the node has a lease and is not draining. A lease that was
// lost a moment ago still counts.
type admission struct {
	mu       sync.Mutex
	leased   bool
	draining bool
}

// Leased says whether this node has a lease, so that clients may log in.
func (m *Member) Leased(leased bool) {
	m.self.leased.Store(leased)
	m.admitClients(func(a *admission) { a.leased = leased })
}

// Draining tells whether this node moves its clients away for good.
func (m *Member) Draining() bool {
	m.admission.mu.Lock()
	defer m.admission.mu.Unlock()
	return m.admission.draining
}

func (m *Member) admitClients(f func(*admission)) {
	a := &m.admission
	a.mu.Lock()
	defer a.mu.Unlock()
	f(a)
	switch {
	case a.draining, m.self.superseded.Load() != nil:
		m.Clients.SetAccepting(false, wire.Draining)
	case !a.leased:
		m.Clients.SetAccepting(false, wire.NoQuorum)
	default:
		m.Clients.SetAccepting(true, 0)
	}
}

// drains tells whether the cluster wants this node empty, or the node is about to end.
func (m *Member) drains() bool {
	node, ok := m.Table.Node(m.self.ID)
	return ok && node.Drain || m.ending.Load()
}

// followDrain moves the clients away while the table says that this node drains.
func (m *Member) followDrain(ctx context.Context) {
	changes := m.Table.Subscribe(64, raftfsm.NodeChanged)
	defer changes.Close()
	for {
		drains, was := m.drains(), m.Draining()
		m.admitClients(func(a *admission) { a.draining = drains })
		switch {
		case m.ending.Load(): // StepDown moves them
		case drains:
			if !was {
				m.log.Info("draining: clients are redirected to other nodes")
				m.beginDrain()
			}
			m.moveClients(ctx, func() bool { return m.drains() && !m.ending.Load() })
		case was:
			m.pace.reset()
			m.log.Info("drain cancelled")
		}
		for {
			e, err := changes.Next(ctx)
			if err != nil {
				return // ctx ended
			}
			if e.Kind == raftfsm.Resync || e.Node.ID == m.self.ID {
				break
			}
		}
	}
}

// moveClients asks every session to go, for as long as wanted holds. The ids of programs go at their own pace: see pace.go.
func (m *Member) moveClients(ctx context.Context, wanted func() bool) {
	clients := slices.DeleteFunc(m.Clients.All(), func(s Client) bool { return isHeld(s) || isSender(s) })
	var releasing sync.WaitGroup
	releasing.Go(func() { m.releaseIDs(ctx, m.idsAfterRelocations(ctx, wanted), wanted) })
	m.askClients(ctx, clients, wanted)
	if releasing.Wait(); ctx.Err() == nil && wanted() {
		m.releaseSenders()
	}
}

// askClients asks clients to go, some at a time. A fenced slot first finishes its running handler.
func (m *Member) askClients(ctx context.Context, clients []Client, wanted func() bool) {
	const steps = 50
	pause := min(drainSpread, time.Duration(len(clients))*time.Millisecond) / steps
	slots := m.newPending()
	for i := range steps {
		if !wanted() {
			return
		}
		for _, s := range clients[len(clients)*i/steps : len(clients)*(i+1)/steps] {
			if s.Leased() {
				slots.Turn(s)
			} else {
				s.Goaway(wire.Draining, DrainGrace)
			}
		}
		if len(clients) == 0 || !clock.Sleep(ctx, pause) {
			return
		}
	}
	m.finishWork(ctx, slots, wanted)
}

// ErrRestart ends a node whose supervisor is to start it again.
var ErrRestart = errors.New("an operator asked this node to restart")

var errNotRestartable = wire.Errorf(wire.Refused, "its program does not wait for the end of its node, so it would keep running without one: "+
	"restart that process yourself, or make the program exit when Node.Done is closed")

// AllowRestart notes that the process will notice the end of this node.
func (m *Member) AllowRestart() { m.restartable.Store(true) }

// Restart makes this node step down and end. It returns at once, and may be repeated. It fails before AllowRestart.
func (m *Member) Restart(by wire.NodeID) error {
	if !m.restartable.Load() {
		return errNotRestartable
	}
	select {
	case m.restart <- by:
	default: // the node restarts already
	}
	return nil
}

func (m *Member) restartWhenAsked(ctx context.Context) {
	select {
	case by := <-m.restart:
		m.log.Info("restarting, as an operator asked", "asked_at", by)
		if m.DrainTimeout == 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, restartTime)
			defer cancel()
		}
		m.StepDown(ctx)
		m.stop(ErrRestart)
	case <-ctx.Done():
	}
}

// StepDown moves leadership and clients to other nodes, because this process is about to end. It
// returns when no client is left, when no other node takes clients, or when ctx ends.
//
// The cluster does not agree on this, so the next start takes clients again without an operator.
func (m *Member) StepDown(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, m.stepDownTime(ctx))
	defer cancel()
	usualEnd := clock.Now() + UsualStepDown
	end, _ := ctx.Deadline()
	m.SetDrainTime(time.Until(end))
	m.ending.Store(true)
	m.admitClients(func(a *admission) { a.draining = true })
	// Clients that log in elsewhere need a leader. An election would keep them waiting.
	if err := m.Store.TransferLeadership(ctx, 0); err != nil && !errors.Is(err, raftgroup.ErrNotLeader) && !errors.Is(err, raftgroup.ErrNoTarget) {
		m.log.Info("leadership was not handed over, so the others elect a leader", "err", err)
	}
	leaving := m.clientIDs()
	m.moveClients(ctx, m.drains)
	usualEnd = max(usualEnd, clock.Now()+DrainGrace)
	for m.Clients.Count() > 0 && m.Clients.CanMove() && (clock.Now() < usualEnd || m.Clients.Moving()) && clock.Sleep(ctx, 50*time.Millisecond) {
	}
	m.awaitRoutes(ctx, leaving)
}

// stepDownTime leaves a third of the time of ctx, because programs close their node with the same context.
func (m *Member) stepDownTime(ctx context.Context) time.Duration {
	if m.DrainTimeout != 0 {
		return m.DrainTimeout
	}
	if deadline, ok := ctx.Deadline(); ok {
		return max(UsualStepDown, time.Until(deadline)/3*2)
	}
	return UsualStepDown
}

// clientIDs returns who has a session here.
func (m *Member) clientIDs() (ids []wire.ClientID) {
	for _, s := range m.Clients.All() {
		if id := s.Client(); id.ID != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// awaitRoutes waits until the routes of clients that have gone lead here no more. A login elsewhere
// closes the session here first, and takes the route afterwards. If this node ended in between, the
// client would be offline for that moment.
func (m *Member) awaitRoutes(ctx context.Context, ids []wire.ClientID) {
	ctx, cancel := context.WithTimeout(ctx, routesWait)
	defer cancel()
	moved := func(id wire.ClientID) bool {
		route, found := m.Table.Lookup(id)
		return !found || route.Node != m.self.ID
	}
	for {
		ids = slices.DeleteFunc(ids, moved)
		if len(ids) == 0 || m.Clients.Count() > 0 || !clock.Sleep(ctx, 10*time.Millisecond) {
			return
		}
	}
}
