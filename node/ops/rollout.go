package ops

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
)

// rollout keeps a voter that has just started from being ready until the next node may stop. Later it has no
// say: a fault elsewhere must not take a serving node out of its load balancer.
type rollout struct {
	reason atomic.Pointer[string] // nil before the first survey
	passed chan struct{}
}

// obstacle returns why the next node may not stop yet, or "".
func (r *rollout) obstacle() string {
	if reason := r.reason.Load(); reason != nil {
		return *reason
	}
	return "the other voters have not answered yet"
}

// await is obstacle after a short wait, so that a node which has just come up is usually ready at once.
func (r *rollout) await() string {
	select {
	case <-r.passed:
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
	// A store that has no writer after this time needs an operator, and the node can serve without it.
	elected := clock.Now() + 2*o.election()
	for pause := poll; ; pause = min(2*pause, catchUpWait) {
		reason := ""
		if voters := o.voters(); len(voters) > 2 && slices.Contains(voters, o.Self) {
			reason = o.survey(ctx).rolloutObstacle(o.Self, clock.Now() < elected)
		}
		o.rollout.reason.Store(&reason)
		if reason == "" {
			close(o.rollout.passed)
			return
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// rolloutObstacle returns why a voter that has just started is not ready, or "". It always waits for its own
// copies. It does not wait for a node that is down, nor while another one starts: that node is not ready either
// and holds the rollout up, and clients need some node to go to.
func (s *survey) rolloutObstacle(self wire.NodeID, electing bool) string {
	if lag := s.lag(self); lag != "" {
		return lag
	}
	for id, answer := range s.answers {
		if id != self && answer.Starting {
			return ""
		}
	}
	standbys, problems := s.standbys()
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
