package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/cluster"
	"imroute/node/internal/routing/ownership"
)

// closeWait limits the wait for clients.
const closeWait = 5 * time.Second

func (n *Node) shutdown(why error) {
	n.closeOnce.Do(func() {
		if n.failed.Load() && n.mesh != nil { // a hung disk may block the steps below, and Raft must not lead meanwhile
			defer time.AfterFunc(closeWait, func() { _ = n.mesh.Close() }).Stop()
		}
		var errs []error
		ctx, cancel := context.WithTimeout(context.Background(), closeWait)
		defer cancel()
		if n.gateway != nil {
			// Sessions close first, while the leader can still be reached, so that their routes are
			// removed at once.
			n.own.Stop()
			err := n.gateway.Close(ctx)
			if n.stored != nil {
				n.stored.Flush(ctx)
			}
			if err == nil { // every guest knows
				n.sayDown(ctx) // first, because the disk may hang
				err = n.own.ForgetGuests()
			} else {
				err = fmt.Errorf("closing the clients' connections: %w", err)
			}
			errs = append(errs, err)
		}
		if n.stop != nil { // nil: it was never opened
			n.stop(why)
		}
		if n.self != nil {
			errs = append(errs, n.self.Close()) // no other node should be sent here any more
		}
		errs = append(errs, n.closeAdmin())
		late, cancel := context.WithTimeout(context.Background(), closeWait)
		defer cancel()
		if !endsWithin(late, n.group.Wait) {
			// The remaining goroutines wait for a disk that does not answer. The process may end
			// without them. Otherwise the folder stays locked until they have ended.
			go func() { _ = n.closeParts(ctx) }()
			n.endErr = errors.Join(append(errs, fmt.Errorf("the node's goroutines did not end within %v", closeWait))...)
			return
		}
		n.endErr = errors.Join(append(errs, n.closeParts(ctx))...)
	})
}

// closeParts waits for the node's goroutines, and closes what they use.
func (n *Node) closeParts(ctx context.Context) error {
	n.group.Wait()
	if n.notices != nil {
		n.notices.Wait()
	}
	n.hooks.Close()
	errs := []error{n.backends.Close(ctx)} // after the last event, in the remaining time
	if n.quorum != nil {
		n.stored.Wait()
		n.sessions.Wait()
		errs = append(errs, n.keep.Close())
		n.quorum.Wait()
	}
	if n.lead != nil {
		n.lead.Wait()
	}
	if n.store != nil {
		errs = append(errs, n.store.Close())
	}
	if n.mesh != nil {
		errs = append(errs, n.mesh.Close())
	}
	if n.member != nil {
		n.member.RemoveLateSecrets()
	}
	errs = append(errs, n.journal.Close(), n.audit.Close())
	if n.dir != nil {
		errs = append(errs, n.dir.Close())
	}
	return errors.Join(errs...)
}

// endsWithin tells whether f returns before ctx ends.
func endsWithin(ctx context.Context, f func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// sayDown ends this node's incarnation in the table, now that every session is closed.
func (n *Node) sayDown(ctx context.Context) {
	n.resign(ctx)
	if why := context.Cause(n.ctx); !errors.Is(why, cluster.ErrLeft) && !errors.Is(why, ownership.ErrRemoved) {
		n.own.SayDown(ctx)
		if !n.failed.Load() {
			_ = n.dir.NoteFenced(wire.Boot(n.boot.Load())) // otherwise the next process may wait for the lease
		}
	}
}

// closeAdmin has its own time-out, because the clients may have used up theirs. A call that is cut
// off is its caller's failure, and not the node's.
func (n *Node) closeAdmin() error {
	if n.admin == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	err := n.admin.Close(ctx)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		n.log.Warn("calls to the admin API were cut off, because the node stops", "wait", closeWait)
	case err != nil:
		return fmt.Errorf("closing the admin API: %w", err)
	}
	return nil
}
