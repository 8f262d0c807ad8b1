package local

import (
	"context"
	"time"

	"imroute/node"
)

// Advance lets d pass at once for the cluster of a node from Start or StartCluster, and for the guests from Join. When it
// returns, the scheduled messages and the retries that have come due are on their way, and expired keys are free.
// Message.Now, Turn.Now, Sync.MaxAge, retention and the expiry of tokens and bans follow too. time.Now, time-outs, leases and
// Kind.Idle do not, so no id is lost.
//
// The time passes in one step. So a handler that schedules its next run an hour from now runs once in a day that is advanced
// at once. Advance by an hour for each run instead.
func Advance(t TB, n *node.Node, d time.Duration) {
	t.Helper()
	skip := n.Parts().Skip
	if skip == nil {
		t.Fatalf("the clock of %s cannot be advanced: start the node with local.Start or local.StartCluster", n.Name())
	}
	if d < 0 {
		t.Fatalf("the clock cannot be advanced by %v: time does not go back", d)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := skip.Add(ctx, d); err != nil {
		t.Fatalf("advancing the clock by %v: %v", d, err)
	}
}

// Advance lets d pass at once for all nodes, also for those that have crashed or are cut off: see the function [Advance].
func (c *Cluster) Advance(d time.Duration) {
	c.t.Helper()
	Advance(c.t, c.Nodes[0], d)
}

// Now returns the time of a node's cluster. After Advance, use it in place of time.Now to schedule a message.
func Now(n *node.Node) time.Time { return n.Parts().Clock.Now() }
