package guest

import (
	"context"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/wiring"
)

// programHost implements wiring.NodeOrGuest. Users must not see its methods on a Guest.
type programHost struct{ *Guest }

// Connect opens a session at the host's gateway.
func (g programHost) Connect(ctx context.Context, ended func(wire.Code)) (net.Conn, error) {
	host, err := g.await(ctx)
	if err != nil {
		return nil, err
	}
	return host.connect(ctx, ended)
}

func (g programHost) CloseAll() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, v := range g.visits {
		if !v.lease.Holds(clock.Now()) {
			v.end(errSilent)
		}
	}
}

// LeaseLeft returns the shortest lease at any host.
func (g programHost) LeaseLeft() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.visits) == 0 {
		return 0
	}
	left, now := Lease, clock.Now()
	for _, v := range g.visits {
		left = min(left, v.lease.Left(now))
	}
	return left
}

// LeaseMayReturn is false while the guest changes its node, because LeaseLeft does not say which lease has ended.
func (g programHost) LeaseMayReturn() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.visits) == 1 && g.visits[0].waitsForLease()
}

func (g programHost) Locate(ctx context.Context, id wire.ClientID) (at quorum.Location, err error) {
	err = g.ask(ctx, request{Locate: &id}, &at)
	return at, err
}

func (g programHost) OpenStream(ctx context.Context, at wire.NodeID, req []byte) (net.Conn, error) {
	host, err := g.await(ctx)
	if err != nil {
		return nil, err
	}
	return host.open(ctx, request{At: at, Open: req}, true)
}

func (g programHost) Start(ctx context.Context, id string) error {
	return g.ask(ctx, request{Start: id}, new(bool))
}

func (g programHost) Declared(ctx context.Context, prefix string, rebalance bool) {
	if err := g.ask(ctx, request{Declared: prefix, Rebalance: rebalance}, new(bool)); err != nil {
		g.log.Warn("the node has not confirmed a kind of id", "err", err)
	}
}

func (programHost) Other(wiring.Opening) (func(net.Conn), error) {
	return nil, wire.Errorf(wire.NotOwner, "this program does not hold the id any more")
}
