package guest

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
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
	g.others = v.welcome.Others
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

// dial connects to a node of Config.Join. If none of them takes the guest, it tries the other nodes of the cluster.
func (g *Guest) dial() (v *visit, err error) {
	addrs, err := g.candidates()
	if err == nil {
		if v, err = g.choose(slices.Clone(addrs)); err == nil {
			return v, nil
		}
	}
	others := slices.DeleteFunc(slices.Clone(g.others), func(a string) bool { return slices.Contains(addrs, a) })
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	if v, failure := g.choose(others); failure == nil {
		return v, nil
	}
	return nil, err
}

const (
	mostCompared = 5                      // nodes, of which a guest takes the one with the fewest guests
	compareTime  = 500 * time.Millisecond // how long it looks for a better node than the first one that answers
)

// choose connects to the node with the fewest guests among the first few that answer. A node counts a guest from its
// connection on, so guests that start at the same moment get different counts, and do not all choose the same node.
func (g *Guest) choose(addrs []string) (*visit, error) {
	best, err := g.first(g.ctx, addrs, g.dialHost)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(g.ctx, compareTime)
	defer cancel()
	for compared, last := 1, best; compared < mostCompared && best.welcome.Guests > 0; compared++ {
		addrs = slices.DeleteFunc(addrs, func(a string) bool { return a == last.addr })
		if last, err = g.first(ctx, addrs, g.dialHost); err != nil {
			break
		}
		worse := last
		if last.welcome.Guests < best.welcome.Guests {
			worse, best = best, last
		}
		worse.discard()
	}
	return best, nil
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

// dialMesh connects to a node with the secret in the spelling that the node has: see discover.Key.Spellings.
func (g *Guest) dialMesh(ctx context.Context, addr string, answers func(*mesh.Guest) mesh.GuestAnswers) (err error) {
	for key := range g.key.Load().Spellings() {
		if _, err = mesh.DialGuest(ctx, addr, key.Guests(), g.cfg.ListenPacket, answers); err == nil {
			g.key.Store(key)
		}
		if !errors.Is(err, identity.ErrRefused) {
			break
		}
	}
	return err
}

func (g *Guest) first(ctx context.Context, addrs []string, connect func(context.Context, string) (*visit, error)) (*visit, error) {
	stagger := dial.Stagger
	if g.cfg.ListenPacket != nil { // it need not be safe for concurrent use
		stagger = 0
	}
	return dial.First(ctx, addrs, stagger, connect, (*visit).discard)
}
