package ops

import (
	"context"
	"math"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
)

const (
	// pollNodes is the time between two looks at the nodes while waiting for a change.
	pollNodes = 200 * time.Millisecond
	// pollStore is the same for the store's status, which asks all nodes.
	pollStore = 2 * time.Second
)

// boundedOnRequest returns the context of a command whose work grows with the cluster. Only an explicit
// --timeout limits the whole command. Otherwise a.Timeout limits each call, and a waiter's time without progress.
func boundedOnRequest(ctx context.Context, cmd *cobra.Command, a *kit.App) (context.Context, context.CancelFunc) {
	if cmd.Flags().Changed("timeout") {
		return a.Bounded(ctx)
	}
	return context.WithCancel(ctx)
}

// whileAdvancing is WithAdmin with the limits of boundedOnRequest.
func whileAdvancing(cmd *cobra.Command, a *kit.App, f func(context.Context, *admin.Client) error) error {
	ctx, cancel := boundedOnRequest(cmd.Context(), cmd, a)
	defer cancel()
	return a.FollowAdmin(ctx, f)
}

// defaultTimeout replaces the default of --timeout.
func defaultTimeout(cmd *cobra.Command, a *kit.App, timeout time.Duration) {
	if !cmd.Flags().Changed("timeout") {
		a.Timeout = timeout
	}
}

// waiter shows the progress of a node that moves its clients or its copy of the store, and ends a wait
// that has made none for a.Timeout.
type waiter struct {
	a        *kit.App
	began    time.Time
	advanced time.Time

	shown, fewest uint32 // clients

	askedStore time.Time
	received   map[string]uint64 // the most bytes of a copy so far, by node
}

// noClientsShown makes a waiter show the first number that it gets.
const noClientsShown = math.MaxUint32

// newWaiter takes the number of clients that needs no line of its own. That number may be outdated.
func newWaiter(a *kit.App, clients uint32) *waiter {
	now := time.Now()
	return &waiter{
		a: a, began: now, advanced: now, askedStore: now,
		shown: clients, fewest: math.MaxUint32, received: map[string]uint64{},
	}
}

// sawClients counts only a new minimum as progress, so a number that goes up and down cannot prolong the wait.
func (w *waiter) sawClients(node string, clients uint32) {
	if clients != w.shown {
		w.shown = clients
		w.a.Note("%s: %d clients left", node, clients)
	}
	if clients < w.fewest {
		w.fewest, w.advanced = clients, time.Now()
	}
}

// lookAtStore counts the bytes of whole copies that nodes receive as progress.
func (w *waiter) lookAtStore(ctx context.Context, c *admin.Client) {
	if time.Since(w.askedStore) < pollStore {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	status, _ := c.StoreStatus(ctx) // without an answer, no progress is known
	w.askedStore = time.Now()
	for _, n := range status.Nodes {
		if n.Transfer != nil {
			w.sawCopy(n.Name, n.Transfer.ReceivedBytes)
		}
	}
}

// sawCopy counts only a new maximum as progress, so a copy that keeps failing cannot prolong the wait.
func (w *waiter) sawCopy(node string, bytes uint64) {
	if bytes > w.received[node] {
		w.received[node], w.advanced = bytes, time.Now()
		w.a.Note("%s: has received %s of a replica of the store", node, bytesText(bytes))
	}
}

// pause returns an error if the wait is over, and otherwise when the next look is due.
func (w *waiter) pause(ctx context.Context) error {
	if ctx.Err() == nil && time.Since(w.advanced) > w.a.Timeout {
		return context.DeadlineExceeded
	}
	return kit.Pause(ctx, pollNodes)
}

// waited is for the message that follows an error of pause.
func (w *waiter) waited() time.Duration {
	return max(w.a.Timeout, time.Since(w.began).Truncate(time.Second))
}
