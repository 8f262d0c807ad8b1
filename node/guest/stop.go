package guest

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"imroute/node/internal/base/readiness"
)

// hostChangeWait keeps a guest ready while it changes its node.
const hostChangeWait = 500 * time.Millisecond

// Stop shuts this instance down gracefully. It is the one call that a program needs at SIGTERM. Readiness fails from then
// on, and new ids are refused with client.ErrDrained. The ids finish their work and leave at a steady pace, and then the
// guest closes. Send and Request work until the last id has gone.
//
// Give ctx a deadline shortly before the supervisor would kill the process. The drain takes up to two thirds of that
// time, and up to 16 s without a deadline. Running handlers and open streams may use that time. A guest with few ids and no
// such work stops much sooner.
//
// The guest is closed whatever Stop returns. An error means that ctx has ended first.
func (g *Guest) Stop(ctx context.Context) error {
	g.stopping.Store(true)
	g.program.Drain(ctx)
	g.program.Shutdown(ctx)
	g.cancel()
	closed := make(chan struct{})
	go func() { // it outlasts Stop only while a handler ignores the loss of its id
		defer close(closed)
		g.group.Wait()
	}()
	select {
	case <-closed:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return fmt.Errorf("stopping the guest: %w", context.Cause(ctx))
	}
	return nil
}

// Close is Stop without pacing and without a deadline: all ids finish their work at once, as described at
// hold.Handler.Finish. It suits tests, and programs with few ids.
func (g *Guest) Close() {
	g.stopping.Store(true)
	g.program.Shutdown(context.Background())
	g.cancel()
	g.group.Wait()
}

// Done returns a channel that is closed when Stop or Close has ended the guest. Unlike a node, a guest never ends by itself.
func (g *Guest) Done() <-chan struct{} { return g.ctx.Done() }

// Unfinished returns the ids that the guest held when Stop or Close began, and whose Handler.Finish has not returned in
// time. Call it after them.
func (g *Guest) Unfinished() []string { return g.program.Unfinished() }

// Readiness returns a handler for the readiness probe on the program's own port. It answers 200 while the guest can hold
// ids, also while it changes its node, and otherwise 503 with the reasons in JSON.
//
// Do not use it as a liveness probe: without a quorum all instances fail it, and a restart does not help.
func (g *Guest) Readiness() http.Handler { return readiness.Handler(g.obstacles) }

func (g *Guest) obstacles(ctx context.Context) []string {
	if g.stopping.Load() {
		return []string{"draining"}
	}
	ctx, cancel := context.WithTimeout(ctx, hostChangeWait)
	defer cancel()
	if _, err := g.await(ctx); err != nil {
		return []string{"no node: no node serves this guest at the moment"}
	}
	if g.program.LeaseLeft() <= 0 {
		return []string{"no lease: this guest may not hold ids at the moment"}
	}
	return nil
}
