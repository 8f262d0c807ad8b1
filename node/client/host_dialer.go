package client

import (
	"context"
	"math/rand/v2"
	"net"
	"sync/atomic"

	"imroute/node/dial"
)

// hostDialer is the default of Config.DialContext. It races the addresses of a name. The first of them would win
// every time if it accepts connections and then hangs, so after a login has timed out, the order is random.
type hostDialer struct {
	lookup   func(ctx context.Context, host string) ([]string, error)
	timedOut atomic.Bool
}

func newHostDialer() *hostDialer { return &hostDialer{lookup: dial.Lookup} }

func (d *hostDialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := dial.Dialer{Net: net.Dialer{KeepAlive: -1}, Lookup: d.order} // the protocol has its own pings
	if races.Load() > maxRaces {
		dialer.Stagger = 4 * dial.Stagger
	}
	return dialer.DialContext(ctx, network, addr)
}

func (d *hostDialer) order(ctx context.Context, host string) ([]string, error) {
	ips, err := d.lookup(ctx, host)
	if d.timedOut.Load() {
		rand.Shuffle(len(ips), func(i, j int) { ips[i], ips[j] = ips[j], ips[i] })
	}
	return ips, err
}
