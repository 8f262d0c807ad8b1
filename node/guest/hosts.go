package guest

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"

	"imroute/node/dial"
	"imroute/node/internal/cluster/discover"
)

// visitOne uses one host. It returns no error if the host has asked the guest to leave, which then goes on in
// the background. served tells whether the host gave a lease.
func (g *Guest) visitOne() (served bool, err error) {
	v, err := g.dial()
	if err != nil {
		return false, err
	}
	g.lastAddr, g.lastLost = v.addr, false
	over := make(chan struct{})
	g.group.Go(func() {
		defer close(over)
		v.run()
	})
	select {
	case <-v.leaving:
		return true, nil
	case <-over:
		err := context.Cause(v.ctx)
		g.lastLost = errors.Is(err, errSilent) || errors.Is(err, errConnectionEnded)
		return v.served, err
	}
}

// candidates returns the nodes in random order, so that guests spread over them. The last host comes last if it
// has sent the guest away. If it was lost, it comes second: it may have restarted, while other addresses may be outdated.
func (g *Guest) candidates() ([]string, error) {
	addrs, err := discover.Expand(g.ctx, net.DefaultResolver, g.cfg.Join)
	if len(addrs) == 0 {
		return nil, errors.Join(errors.New("no node has an address"), err)
	}
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	if i := slices.Index(addrs, g.lastAddr); i >= 0 {
		addrs = slices.Delete(addrs, i, i+1)
		at := len(addrs)
		if g.lastLost {
			at = min(at, 1)
		}
		addrs = slices.Insert(addrs, at, g.lastAddr)
	}
	return addrs, nil
}

// dial connects to the first node that answers.
func (g *Guest) dial() (*visit, error) {
	addrs, err := g.candidates()
	if err != nil {
		return nil, err
	}
	return g.first(g.ctx, addrs, g.dialHost)
}

// dialHost races the IP addresses of a name, of which the mesh would only try one.
func (g *Guest) dialHost(ctx context.Context, addr string) (*visit, error) {
	host, port, _ := net.SplitHostPort(addr)                    // discover.Expand has joined them
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip4", host) // the mesh reports an error, and knows IPv6
	if len(ips) < 2 {
		return g.newVisit(ctx, addr)
	}
	var addrs []string
	for _, i := range rand.Perm(len(ips)) {
		addrs = append(addrs, net.JoinHostPort(ips[i].Unmap().String(), port))
	}
	v, err := g.first(ctx, addrs, g.newVisit)
	if err == nil {
		v.addr = addr
	}
	return v, err
}

func (g *Guest) first(ctx context.Context, addrs []string, connect func(context.Context, string) (*visit, error)) (*visit, error) {
	stagger := dial.Stagger
	if g.cfg.ListenPacket != nil { // it need not be safe for concurrent use
		stagger = 0
	}
	return dial.First(ctx, addrs, stagger, connect, func(v *visit) {
		v.end(nil)
		v.conn.Close()
	})
}
