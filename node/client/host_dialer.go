package client

import (
	"context"
	"math/rand/v2"
	"net"
	"sync/atomic"
)

// hostDialer is the default of Config.DialContext. A net.Dialer always begins with the first address
// of a host. It never reaches the others if that one accepts connections and then hangs, or if it
// drops them and the time-out is below 2 s. So after a login has timed out, the order is random.
type hostDialer struct {
	lookup   func(ctx context.Context, host string) ([]string, error)
	timedOut atomic.Bool
}

func (d *hostDialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := net.Dialer{KeepAlive: -1} // the protocol has its own pings
	host, port, err := net.SplitHostPort(addr)
	if err != nil || host == "" || !d.timedOut.Load() {
		return dialer.DialContext(ctx, network, addr)
	}
	ips, err := d.lookup(ctx, host)
	var conn net.Conn
	for _, i := range rand.Perm(len(ips)) {
		conn, err = dialer.DialContext(ctx, network, net.JoinHostPort(ips[i], port))
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	return conn, err
}
