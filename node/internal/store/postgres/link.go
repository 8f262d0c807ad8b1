package postgres

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// link knows the sockets of a Store, so that it can leave a silent server at once. By itself, pgx
// waits for each connection, and then 15 seconds longer. Its methods are safe for concurrent use.
type link struct {
	credentials credentials // fixed

	mu      sync.Mutex
	sockets map[*socket]struct{}
	good    host // accepted the last connection; it is tried first
	bad     host // failed last; it is tried last
}

type host struct {
	name string
	port uint16
}

// socket is a connection that its link knows.
type socket struct {
	net.Conn
	link *link
}

func (s *socket) Close() error {
	s.link.mu.Lock()
	delete(s.link.sockets, s)
	s.link.mu.Unlock()
	return s.Conn.Close()
}

// cancelWait bounds the time in which an abandoned connection keeps its place in a pool.
const cancelWait = time.Second

// pool returns a pool whose connections belong to the link. Without cancels, the server is never
// asked to cancel a statement: a cancelled commit becomes visible although no standby has it.
func (l *link) pool(ctx context.Context, cfg *pgxpool.Config, cancels bool) (*pgxpool.Pool, error) {
	cfg.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		l.credentials.refresh(&c.Config)
		l.order(&c.Config)
		l.adopt(&c.Config, cancels)
		return nil
	}
	return pgxpool.NewWithConfig(ctx, cfg)
}

// order sorts the hosts for one attempt to connect.
func (l *link) order(c *pgconn.Config) {
	l.mu.Lock()
	defer l.mu.Unlock()
	rank := func(f *pgconn.FallbackConfig) int {
		switch (host{f.Host, f.Port}) {
		case l.good:
			return -1
		case l.bad:
			return 1
		}
		return 0
	}
	all := append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
	slices.SortStableFunc(all, func(a, b *pgconn.FallbackConfig) int { return rank(a) - rank(b) })
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = all[0].Host, all[0].Port, all[0].TLSConfig, all[1:]
}

// adopt makes the link dial for one connection.
func (l *link) adopt(c *pgconn.Config, cancels bool) {
	var latest, established atomic.Pointer[socket]
	var reached host // these two are used only while the connection is being made
	hosts := map[string]string{}
	dial, lookup := c.DialFunc, c.LookupFunc
	c.LookupFunc = func(ctx context.Context, name string) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, c.ConnectTimeout)
		defer cancel()
		ips, err := lookup(ctx, name)
		for _, ip := range ips {
			hosts[ip] = name
		}
		return ips, err
	}
	c.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if abandoned := established.Load(); abandoned != nil { // pgx dials again only to cancel
			_ = abandoned.Close()
			if !cancels {
				return nil, net.ErrClosed
			}
			return l.dialBriefly(ctx, dial, network, addr)
		}
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		reached = hostOf(c, hosts, addr)
		latest.Store(l.add(conn))
		return latest.Load(), nil
	}
	c.AfterConnect = func(context.Context, *pgconn.PgConn) error {
		established.Store(latest.Load())
		l.mu.Lock()
		defer l.mu.Unlock()
		l.good = reached
		return nil
	}
}

// hostOf finds the host of the configuration that has an address. names has the name of each IP.
func hostOf(c *pgconn.Config, names map[string]string, addr string) host {
	ip, _, _ := net.SplitHostPort(addr)
	for _, f := range c.Fallbacks {
		resolved := f.Host
		if names[ip] == f.Host {
			resolved = ip
		}
		if _, its := pgconn.NetworkAddress(resolved, f.Port); its == addr {
			return host{f.Host, f.Port}
		}
	}
	return host{c.Host, c.Port}
}

// dialBriefly returns a connection that ends after cancelWait.
func (l *link) dialBriefly(ctx context.Context, dial pgconn.DialFunc, network, addr string) (net.Conn, error) {
	end := time.Now().Add(cancelWait)
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	conn, err := dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(end) // fails only if the connection is closed
	return l.add(conn), nil
}

func (l *link) add(conn net.Conn) *socket {
	s := &socket{conn, l}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sockets[s] = struct{}{}
	return s
}

// cut closes all sockets, which fails the calls that use them. Other hosts are tried first then.
func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.sockets {
		_ = s.Conn.Close()
	}
	clear(l.sockets)
	if l.good != (host{}) {
		l.good, l.bad = host{}, l.good
	}
}
