package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
)

// A client that is asked to go logs in elsewhere before it leaves. An id of a program is simply lost, and its device
// must reconnect or its state be loaded again. So a drain spreads those ids evenly over the time that it has. An id
// works as usual until its turn.

const (
	// defaultDrainTime is for a drain that was given no time, on a node without Parts.DrainTimeout.
	defaultDrainTime = time.Minute
	// minPause is the shortest pause between two ids that is worth a timer. Shorter ones add up.
	minPause = 5 * time.Millisecond
	// relocationPoll is the time between two looks at the ids of guests.
	relocationPoll = 100 * time.Millisecond
)

// pace is the state of that part of a drain.
type pace struct {
	ends  atomic.Int64 // by clock.Now: when the last id should be asked to go
	limit atomic.Int64 // likewise: when the last id and the last stream should be gone
	over  atomic.Bool  // all ids and fenced slots have been asked
}

// SetDrainTime says how long from now the running or the next drain may take. The last id gets its grace within
// that time, if there is enough of it.
func (m *Member) SetDrainTime(d time.Duration) {
	m.pace.ends.Store(int64(clock.Now() + handover.TurnsTime(d)))
	m.pace.limit.Store(int64(clock.Now() + d - time.Second))
}

// beginDrain gives the drain of an operator its default time, unless the operator has just named another.
func (m *Member) beginDrain() {
	if time.Duration(m.pace.ends.Load()) < clock.Now() {
		m.SetDrainTime(cmp.Or(m.DrainTimeout, defaultDrainTime))
	}
}

func (p *pace) reset() {
	p.ends.Store(0)
	p.over.Store(false)
}

// releaseIDs asks the ids of programs to go, for as long as wanted holds.
func (m *Member) releaseIDs(ctx context.Context, ids []Client, wanted func() bool) {
	next := clock.Now()
	pending := m.newPending()
	for i, s := range ids {
		if pause := next - clock.Now(); pause >= minPause && m.hasSuccessor() && !clock.Sleep(ctx, pause) || !wanted() {
			return
		}
		pending.Turn(s)
		next += handover.Pause(time.Duration(m.pace.ends.Load())-next, len(ids)-i)
	}
	if m.finishWork(ctx, pending, wanted) {
		m.finishStreams(ctx, wanted)
	}
}

// releaseSenders asks the ids in whose names the programs send to go. They come last, because handlers and callers need
// them until then.
func (m *Member) releaseSenders() {
	m.pace.over.Store(true) // before the list is made, so that AskToGo misses no login
	for _, s := range m.Clients.All() {
		if isSender(s) {
			s.Goaway(wire.Draining, DrainGrace)
		}
	}
}

// idsAfterRelocations returns the ids of programs that are left once the guests have taken theirs to other nodes. Those
// are not lost, so they need no pace. A guest that takes too long has the rest released like any other ids.
func (m *Member) idsAfterRelocations(ctx context.Context, wanted func() bool) []Client {
	for {
		ids := slices.DeleteFunc(m.Clients.All(), func(s Client) bool { return !isHeld(s) })
		late := clock.Now() > time.Duration(m.pace.ends.Load())+DrainGrace/2
		if late || !slices.ContainsFunc(ids, m.Clients.Relocating) || !wanted() || !clock.Sleep(ctx, relocationPoll) {
			return ids
		}
	}
}

// hasSuccessor reports whether another node could take an id. Otherwise a pause would help nobody.
func (m *Member) hasSuccessor() bool {
	return slices.ContainsFunc(m.Table.Nodes(), func(n raftfsm.Node) bool { return n.ID != m.self.ID && n.State == raftfsm.Up })
}

// AskToGo is for a session whose login has ended during a drain. It gets the same notice as the others.
func (m *Member) AskToGo(s Client) {
	if isHeld(s) && m.Clients.Relocating(s) {
		return
	}
	if !isSender(s) || m.pace.over.Load() {
		s.Goaway(wire.Draining, DrainGrace)
	}
}

// isHeld reports whether a program holds the id for its application.
func isHeld(s Client) bool {
	_, program := s.Program()
	return program && !ondemand.IsInternal(s.Client().ID)
}

// isSender reports whether a program sends in the name of the id.
func isSender(s Client) bool {
	_, program := s.Program()
	return program && !isHeld(s) && !ondemand.IsInstance(s.Client())
}
