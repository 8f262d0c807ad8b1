package hold

import (
	"context"
	"net"
	"time"

	"imroute/node/internal/routing/ondemand"
)

// announceTime limits the login of an announcement.
const announceTime = 15 * time.Second

// Announce is for the node around the program. When a client of the node has declared a kind, Announce makes that
// instance known to the cluster. It returns when ctx ends or the announcement is lost, and with an error if it was
// never known.
func (p *program) Announce(ctx context.Context, in ondemand.Instance) error {
	soon, cancel := context.WithTimeout(ctx, announceTime)
	defer cancel()
	serve := func(_ context.Context, c net.Conn) { ondemand.Serve(c, in.Answer) }
	// Without a handover the id stays during a drain, until the client has declared the kind at another node.
	instance, err := p.hold(soon, ondemand.NewInstanceID(in.Kind, in.Sync), Handler{Stream: serve}, login{})
	if err != nil {
		return err
	}
	p.cfg.Host.Declared(ctx, in.Kind.Prefix, in.Rebalance)
	in.Known()
	select {
	case <-ctx.Done():
	case <-instance.Lost():
	}
	_ = instance.Release() // it reports only handlers that are still running
	return nil
}
