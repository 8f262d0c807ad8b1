package ops

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/clock"
	"imroute/raftfsm"
)

// How long after its first lease an obstacle may keep a serving node out of its load balancer.
const (
	holdForSelf   = 30 * time.Second // while it catches up
	holdForOthers = 5 * time.Second
)

// rollout keeps a voter that has just started from being ready until the next node may stop: briefly for Ready,
// and without a limit for ReadyForRollout. Later it has no say.
type rollout struct {
	reason   atomic.Pointer[string] // nil before the first survey
	released chan struct{}          // closed once Ready ignores the reason
}

// ReadyForRollout is like Ready, but a voter that has just started waits as long as no other node may stop.
func (o *Ops) ReadyForRollout() admin.Readiness {
	return heldUp(o.Ready(), o.rollout.obstacle)
}

// heldUp withdraws readiness if there is an obstacle.
func heldUp(ready admin.Readiness, obstacle func() string) admin.Readiness {
	if !ready.Ready {
		return ready
	}
	if why := obstacle(); why != "" {
		return admin.Readiness{Reasons: []string{"starting: no other node may stop yet: " + why}}
	}
	return ready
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
func (r *rollout) obstacle() string {
	if reason := r.reason.Load(); reason != nil {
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
func (o *Ops) watchRollout(ctx context.Context) {
	for o.Owner.Life() == nil {
		if !clock.Sleep(ctx, poll) {
			return
		}
	}
	began := clock.Now()
	// A store that has no writer after this time needs an operator, and the node can serve without it.
	elected := began + 2*o.election()
	for pause := poll; ; pause = min(2*pause, catchUpWait) {
		reason, catchingUp := "", false
		if voters := o.voters(); len(voters) > 2 && slices.Contains(voters, o.Self) {
			s := o.survey(ctx)
			reason = s.rolloutObstacle(o.Self, clock.Now() < elected)
			catchingUp = s.catchingUp(o.Self) != ""
		}
		o.rollout.record(reason, catchingUp, clock.Now()-began)
		if reason == "" || !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// catchingUp describes what a voter is still receiving, or is empty. The writer's backlog is not enough: it
// omits copies without a vote, and a writer of 0.4.0 reports none.
func (s *survey) catchingUp(id wire.NodeID) string {
	c := s.copyOf(id)
	switch lag := s.lag(id); {
	case c.Damaged && s.table[id] == 0: // a closed copy receives nothing
		return ""
	case lag != "":
		return lag
	case !s.onNodes || s.lacksWriter():
		return ""
	case c.Copy && !c.Votes:
		return "its copy of the store is being filled"
	case s.store == nil && c.Lag > 0 && c.Behind > catchUpWait:
		return fmt.Sprintf("its copy of the store lags behind (changes: %d)", c.Lag)
	}
	return ""
}

// othersStart reports whether other voters answer, and all of them are starting.
func (s *survey) othersStart(self wire.NodeID) bool {
	for id, answer := range s.answers {
		if id != self && !answer.Starting {
			return false
		}
	}
	return len(s.answers) > 1
}

// rolloutObstacle returns why a voter that has just started is not ready, or "". It always waits for its own
// copies. It does not wait for a node that is down, nor while all others start: clients need some node to go to.
func (s *survey) rolloutObstacle(self wire.NodeID, electing bool) string {
	if why := s.catchingUp(self); why != "" {
		return why
	}
	if s.othersStart(self) {
		return ""
	}
	candidates, problems := s.standbys()
	var standbys []raftfsm.Node
	for _, node := range candidates {
		why := s.catchingUp(node.ID)
		if s.copyOf(node.ID).Damaged {
			why = "its copy of the store is damaged"
		}
		if why == "" {
			standbys = append(standbys, node)
		} else {
			problems = append(problems, fmt.Sprintf("node %s could not take over: %s", node.Name, why))
		}
	}
	switch {
	case s.mayFail(standbys) > 0:
		return ""
	case len(problems) > 0:
		return problems[0]
	case s.lacksWriter() && electing:
		return "the store is electing its writer"
	case s.copyOf(self).Opening && electing:
		return "its copy of the store is not open yet"
	}
	return ""
}
