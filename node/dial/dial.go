// Package dial is not for users. It connects to whichever of several addresses answers first, as in RFC 8305.
//
// A net.Dialer tries the addresses of a name one after the other, and gives each at least two seconds. But a name
// that lists the machines of a group keeps those that are gone for a while.
package dial

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"time"
)

// Stagger is how long an address that does not answer delays the next one.
const Stagger = 250 * time.Millisecond

// First returns the first success of connect, or else the first error. The next address is tried when the previous
// one has failed, or has been silent for stagger. With a stagger of 0, only a failure leads to the next one.
//
// The context of connect ends when First returns, and all its calls have ended by then. discard gets their other
// successes.
func First[T any](ctx context.Context, addrs []string, stagger time.Duration, connect func(context.Context, string) (T, error), discard func(T)) (none T, failure error) {
	type result struct {
		index int
		conn  T
		err   error
	}
	results, started, running := make(chan result), 0, 0
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		for cancel(); running > 0; running-- {
			if r := <-results; r.err == nil {
				discard(r.conn)
			}
		}
	}()
	var tick <-chan time.Time
	startNext := func() {
		if started == len(addrs) || started > 0 && ctx.Err() != nil {
			return
		}
		index := started
		go func() {
			conn, err := connect(ctx, addrs[index])
			results <- result{index, conn, err}
		}()
		if started, running = started+1, running+1; stagger > 0 {
			tick = time.After(stagger)
		}
	}
	for startNext(); running > 0; {
		select {
		case <-tick:
			startNext()
		case r := <-results:
			if running--; r.err == nil {
				return r.conn, nil
			}
			if failure = cmp.Or(failure, r.err); r.index == started-1 { // otherwise its successor has started already
				startNext()
			}
		}
	}
	return none, cmp.Or(failure, errors.New("there is no address"))
}

// Dialer is a net.Dialer that races the addresses of a name. The zero value is ready for use.
type Dialer struct {
	Net     net.Dialer
	Stagger time.Duration // 0: the constant. It shrinks if the addresses would not all get a turn before the deadline
	// Timeout bounds connecting, but not the lookup before it, so that a slow name server is no outage. 0: no limit.
	Timeout time.Duration
	// Lookup returns the IP addresses of a name, in the order in which to try them. Nil: the function Lookup.
	Lookup func(ctx context.Context, host string) ([]string, error)
}

// DialContext is that of net.Dialer.
func (d *Dialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if _, notIP := netip.ParseAddr(host); err != nil || notIP == nil || host == "" || network != "tcp" {
		ctx, cancel := d.limit(ctx)
		defer cancel()
		return d.Net.DialContext(ctx, network, addr)
	}
	lookup := d.Lookup
	if lookup == nil {
		lookup = Lookup
	}
	ips, err := lookup(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	ctx, cancel := d.limit(ctx)
	defer cancel()
	stagger := cmp.Or(d.Stagger, Stagger)
	if deadline, ok := ctx.Deadline(); ok {
		stagger = min(stagger, time.Until(deadline)/time.Duration(len(ips)+1))
	}
	connect := func(ctx context.Context, ip string) (net.Conn, error) {
		return d.Net.DialContext(ctx, network, net.JoinHostPort(ip, port))
	}
	return First(ctx, ips, stagger, connect, func(c net.Conn) { c.Close() })
}

func (d *Dialer) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if d.Timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, d.Timeout)
}

// Lookup returns the IP addresses of a name in the resolver's order, but with IPv6 and IPv4 in turns.
func Lookup(ctx context.Context, host string) ([]string, error) {
	ips, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	return interleave(ips), err
}

func interleave(ips []net.IPAddr) (all []string) {
	var preferred, other []string
	for _, ip := range ips {
		if (ip.IP.To4() == nil) == (ips[0].IP.To4() == nil) {
			preferred = append(preferred, ip.String())
		} else {
			other = append(other, ip.String())
		}
	}
	for i := range max(len(preferred), len(other)) {
		if i < len(preferred) {
			all = append(all, preferred[i])
		}
		if i < len(other) {
			all = append(all, other[i])
		}
	}
	return all
}
