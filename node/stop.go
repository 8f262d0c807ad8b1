package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"imroute/node/internal/base/readiness"
	"imroute/node/internal/cluster"
)

// mostCloseTime is the most that Stop keeps back for Close from a long Config.DrainTimeout.
const mostCloseTime = 15 * time.Second

// Stop shuts this instance down gracefully. It is the one call that a program needs at SIGTERM, or after Done. Readiness
// fails from then on, and new ids are refused with ErrDrained. The ids finish their work and leave at a steady pace, the
// node hands its leadership over, and then it closes. With Config.LeaveOnStop, it also leaves its cluster.
//
// Give ctx a deadline shortly before the supervisor would kill the process. The drain takes up to two thirds of that
// time, or Config.DrainTimeout. Without either, it takes up to 16 s. Running handlers and open streams may use that time.
// A node with few ids and no such work stops much sooner.
//
// The node is closed whatever Stop returns. An error means that the process should exit with a code other than 0: the node
// had ended for the reason that Wait returns, or ctx has ended first, or a node that was to leave still has a vote.
func (n *Node) Stop(ctx context.Context) error {
	var stillVotes error
	if n.ctx.Err() == nil {
		draining, cancel := n.drainContext(ctx)
		defer cancel()
		stillVotes = n.StepDown(draining)
	}
	err := n.Close(ctx)
	if n.ctx.Err() == nil { // Close has run out of time, and goes on
		return errors.Join(stillVotes, err)
	}
	return errors.Join(n.Wait(), stillVotes, err)
}

// drainContext keeps time for Close. StepDown does that itself, unless it has its own time or ctx is short.
func (n *Node) drainContext(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	left := time.Until(deadline)
	if !ok || n.cfg.DrainTimeout == 0 && left/3*2 >= cluster.UsualStepDown {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, left-min(left/3, mostCloseTime))
}

// Readiness returns a handler for the readiness probe on the program's own port. It answers as /readyz?rollout of the
// admin API does: 200 while the node can hold ids, and otherwise 503 with the reasons in JSON. After a start, it also
// waits until the next instance of a rolling deploy may stop.
//
// Do not use it as a liveness probe: without a quorum all instances fail it, and a restart does not help.
func (n *Node) Readiness() http.Handler {
	return readiness.Handler(func(context.Context) []string {
		if n.ctx.Err() != nil {
			return []string{"stopped: this node has ended"}
		}
		return n.api.ReadyForRollout().Reasons
	})
}
