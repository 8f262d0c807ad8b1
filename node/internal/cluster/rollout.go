package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/routing/leader"
	"imroute/raftfsm"
)

// How long after its first lease an obstacle may keep a serving node out of its load balancer.
const (
	holdForSelf   = 30 * time.Second // while it catches up
	holdForOthers = 5 * time.Second
)

// rollout keeps a voter that has just started from being ready until the next node may stop: briefly for StartObstacle,
// and without a limit for RolloutObstacle. The latter then also waits until a machine may be lost permanently. Later
// it has no say.
type rollout struct {
	reason   atomic.Pointer[string] // nil before the first survey
	released chan struct{}          // closed once StartObstacle ignores the reason

	unprepared atomic.Pointer[string] // see watchSuccessors; nil before its first survey
	passed     atomic.Bool            // see RolloutObstacle
}

// StartObstacle returns why this node, which has just started, should stay out of its load balancer, or "".
func (m *Member) StartObstacle() string { return m.rollout.await() }

// RolloutObstacle returns why a rollout must not go on to the next node yet, or "". Once it has returned "", it always
// does: Kubernetes keeps asking, and would take every node out of service.
func (m *Member) RolloutObstacle() string {
	if m.rollout.passed.Load() {
		return ""
	}
	if len(m.self.rivals()) > 0 || m.self.otherLineage() != "" { // a rollout of machines would delete one of the two
		return "another cluster has this one's name and secret: `imctl cluster health` explains what to do"
	}
	why := cmp.Or(m.rollout.obstacle(), reasonIn(&m.rollout.unprepared))
	m.rollout.passed.CompareAndSwap(false, why == "")
	return why
}

// record notes the result of a survey. Only one goroutine calls it.
func (r *rollout) record(reason string, catchingUp bool, waited time.Duration) {
	r.reason.Store(&reason)
	hold := holdForOthers
	if catchingUp {
		hold = holdForSelf
	}
	select {
	case <-r.released:
	default:
		if reason == "" || waited >= hold {
			close(r.released)
		}
	}
}

// obstacle returns why the next node may not stop yet, or "".
func (r *rollout) obstacle() string { return reasonIn(&r.reason) }

func reasonIn(last *atomic.Pointer[string]) string {
	if reason := last.Load(); reason != nil {
		return *reason
	}
	return "the other voters have not answered yet"
}

// await is obstacle until the node is released. It waits briefly, so that a new node is usually ready at once.
func (r *rollout) await() string {
	select {
	case <-r.released:
		return ""
	case <-time.After(catchUpWait / 2):
	}
	return r.obstacle()
}

// watchRollout returns once nothing holds the rollout up, or ctx has ended.
func (m *Member) watchRollout(ctx context.Context) {
	for m.Owner.Current() == nil {
		if !clock.Sleep(ctx, poll) {
			return
		}
	}
	began := clock.Now()
	// A store that has no writer after this time needs an operator, and the node can serve without it.
	elected := began + 2*m.self.Shared.Timings.LongestElection()
	for pause := poll; ; pause = min(2*pause, catchUpWait) {
		reason, catchingUp := "", false
		if voters := m.voters(); len(voters) > 2 && slices.Contains(voters, m.self.ID) {
			s := m.Survey(ctx)
			reason = s.rolloutObstacle(m.self.ID, clock.Now() < elected)
			catchingUp = s.catchingUp(m.self.ID) != ""
		}
		m.rollout.record(reason, catchingUp, clock.Now()-began)
		if reason == "" || !clock.Sleep(ctx, pause) {
			break
		}
	}
	m.watchSuccessors(ctx)
}

// watchSuccessors returns once this node has the copy that it is meant to have. In a rollout of machines, the next one
// is deleted as soon as a new node is ready. So a node in its first incarnation also waits for all votes and copies
// that the leader is going to give out. A restarted node does not: a rolling restart may be what repairs the others.
func (m *Member) watchSuccessors(ctx context.Context) {
	self, _ := m.Table.Node(m.self.ID)
	isNew := self.Incarnation <= 1
	for pause := poll; ctx.Err() == nil; pause = min(2*pause, catchUpWait) {
		reason := ""
		if isNew {
			reason = changeDue(m.upNodes(), m.voters(), m.Table.Settings(), m.Table.FeatureLevel())
		}
		if self, _ = m.Table.Node(m.self.ID); reason == "" && (self.Spare || isNew && len(m.voters()) >= leader.MinVoters) {
			reason = m.Survey(ctx).unprepared(m.self.ID, isNew)
		}
		m.rollout.unprepared.Store(&reason)
		if reason == "" || !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// changeDue describes a change of votes or spares that the leader is about to make, or is empty.
func changeDue(up []raftfsm.Node, voters []wire.NodeID, settings raftfsm.Settings, level uint32) string {
	eligible := 0
	for _, n := range up {
		if n.Stopping && slices.Contains(voters, n.ID) {
			return "node " + n.Name + " is still handing over its vote"
		}
		if slices.Contains(voters, n.ID) || n.Role == raftfsm.RoleAuto && n.State == raftfsm.Up && !nostore.Unfit(n, settings) {
			eligible++
		}
	}
	if due := VotersDue(eligible, settings.Voters); uint32(len(voters)) < due {
		return fmt.Sprintf("%d of %d voters have their votes", len(voters), due)
	}
	if len(leader.SparesDue(up, voters, settings, level)) > 0 {
		return "another node has yet to get a standby replica of the store"
	}
	return ""
}

// unprepared returns why the copy of this node, or with all that of any node, could not take over, or "". With all,
// any one node must also be free to fail.
func (s *Survey) unprepared(self wire.NodeID, all bool) string {
	for _, n := range s.up {
		why := ""
		switch {
		case n.ID != self && !all, !s.onNodes:
		case slices.Contains(s.able, n.ID):
			why = s.copyFault(n.ID, stops)
		case n.Spare && leader.MayBeSpare(n) && s.isSpare(s.copyOf(n.ID)):
			why = s.spareFault(n.ID)
		}
		if why != "" {
			return fmt.Sprintf("node %s could not take over the store: %s", s.name(n.ID), why)
		}
	}
	if all && s.mayFail() == 0 {
		return "the cluster would not survive the loss of a voter: `imctl cluster health` shows why"
	}
	return ""
}

// catchingUp describes what a voter is still receiving, or is empty.
func (s *Survey) catchingUp(id wire.NodeID) string {
	if s.onNodes && !s.lacksWriter() && !s.copyOf(id).Full && s.storeFault(id) == "" {
		return cmp.Or(s.tableLag(id), s.copyFault(id, stops))
	}
	return s.tableLag(id)
}

// othersStart reports whether other voters answer, and all of them are starting.
func (s *Survey) othersStart(self wire.NodeID) bool {
	starting := false
	for _, id := range s.voters {
		if answer, answered := s.answers[id]; answered && id != self {
			if starting = answer.Starting; !starting {
				break
			}
		}
	}
	return starting
}

// rolloutObstacle returns why a voter that has just started is not ready, or "". It always waits for its own
// copies. It does not wait for a node that is down, nor while all others start: clients need some node to go to.
func (s *Survey) rolloutObstacle(self wire.NodeID, electing bool) string {
	if why := s.catchingUp(self); why != "" {
		return why
	}
	if s.othersStart(self) {
		return ""
	}
	if s.lacksWriter() && electing {
		return "the store is electing its writer"
	}
	for _, id := range s.voters {
		if _, faults := s.needed(id, stops); id != self && len(faults) > 0 {
			return faults[0]
		}
	}
	return ""
}

// VotersDue returns how many of the eligible nodes the leader will make voters. It keeps their number odd.
func VotersDue(eligible int, target uint32) uint32 {
	due := min(uint32(eligible), target)
	if due > 0 && due%2 == 0 {
		due--
	}
	return due
}
