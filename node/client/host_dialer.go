package client

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
)

// hostDialer is the default of Config.DialContext. A net.Dialer always begins with the first address
// of a host. It never reaches the others if that one accepts connections and then hangs, or if it
// drops them and the time-out is below 2 s. So after a login has timed out, every other dial
// takes a random order. The rest keep net.Dialer's fallback from IPv6 to IPv4.
type hostDialer struct {
	lookup   func(ctx context.Context, host string) ([]string, error)
	timedOut atomic.Bool
	shuffled sync.Map // has the addresses whose last dial took a random order
}

// shuffles alternates for each address. With one count for all, two hosts would never swap methods.
func (d *hostDialer) shuffles(addr string) bool {
	_, did := d.shuffled.LoadOrStore(addr, true)
	if did {
		d.shuffled.Delete(addr)
	}
	return !did
}

func (d *hostDialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := net.Dialer{KeepAlive: -1} // the protocol has its own pings
	host, port, err := net.SplitHostPort(addr)
	if err != nil || host == "" || !d.timedOut.Load() || !d.shuffles(addr) {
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
