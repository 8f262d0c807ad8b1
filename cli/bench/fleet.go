package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

// Target is the cluster to measure.
type Target struct {
	Addrs     []string // client addresses, one per node
	PIDs      []int    // processes of the nodes, to read their CPU time; may be empty
	Transport string   // tcp or ws
	Cluster   string   // "own" (started for this run) or "given"

	// Configure completes the configuration of a client, for example with a token. It may be nil.
	Configure func(*client.Config) error
	// Phase is called when a part of the run begins.
	Phase func(name string)

	onlyJSON bool
}

// wait lets a part of the run take d.
func (t *Target) wait(ctx context.Context, phase string, d time.Duration) error {
	t.Phase(phase)
	return kit.Pause(ctx, d)
}

// fleet is a set of clients. close waits for its goroutines.
type fleet struct {
	clients []*client.Client // by number; nil after a failed login
	moved   atomic.Int64     // sessions that ended unexpectedly
	latency stripes          // of the logins
	prefix  string
}

func newFleet(n int, kind string) *fleet {
	return &fleet{clients: make([]*client.Client, n), latency: newStripes(dialAtOnce), prefix: fmt.Sprintf("bench-%08x-%s", uint32(wire.NewID()), kind)}
}

func (f *fleet) id(i int) string { return fmt.Sprintf("%s%d", f.prefix, i) }

// dialAtOnce is the number of parallel logins of a fleet.
const dialAtOnce = 128

// dial logs in all clients. configure completes the configuration of client i. The first error ends
// it.
func (f *fleet) dial(ctx context.Context, t *Target, configure func(i int, cfg *client.Config)) error {
	g, all := errgroup.WithContext(ctx)
	g.SetLimit(dialAtOnce)
	for i := range f.clients {
		g.Go(func() (err error) {
			cfg := client.Config{Client: f.id(i), BackoffMax: time.Second, OnState: f.watch()}
			configure(i, &cfg)
			began := time.Now()
			if f.clients[i], err = login(all, t, cfg, time.Minute); err != nil {
				return fmt.Errorf("client %d of %d at %s: %w", i+1, len(f.clients), strings.Join(cfg.Addrs, ", "), err)
			}
			f.latency.add(i, time.Since(began))
			return nil
		})
	}
	err := g.Wait()
	return cmp.Or(context.Cause(ctx), err)
}

// login logs in one client, within most.
func login(ctx context.Context, t *Target, cfg client.Config, most time.Duration) (*client.Client, error) {
	cfg.OnlyJSON = t.onlyJSON
	cfg.OnResume = func(bool) {} // or each client of a killed node would log its gap
	if t.Configure != nil {
		if err := t.Configure(&cfg); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	return client.Dial(ctx, cfg)
}

// watch counts sessions that end although the client did not close them.
func (f *fleet) watch() func(client.State) {
	up := false
	return func(s client.State) { // calls never overlap
		if s.Kind == client.Connected {
			up = true
		} else if s.Kind == client.Closed && s.Retrying && up {
			up = false
			f.moved.Add(1)
		}
	}
}

// close disconnects all clients, within closeMost.
func (f *fleet) close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeMost)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(dialAtOnce)
	for _, c := range f.clients {
		if c != nil {
			g.Go(func() error { return c.Close(ctx) })
		}
	}
	_ = g.Wait() // the run is over, so an error does not matter
}

const closeMost = 3 * time.Second

// sourceDialer connects to loopback addresses from the n-th of many source addresses, because one
// address has too few ports. It returns nil where only one source address exists.
func sourceDialer(addr string, n int) func(ctx context.Context, network, addr string) (net.Conn, error) {
	if _, rest, ok := strings.Cut(addr, "://"); ok {
		addr, _, _ = strings.Cut(rest, "/")
	}
	host, _, err := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	if !manySources || err != nil || ip == nil || ip.To4() == nil || !ip.IsLoopback() {
		return nil
	}
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: sourceIP(n)}, KeepAlive: -1}
	return d.DialContext
}

// sourceIP returns one of about 60,000 addresses of 127.0.0.0/8.
func sourceIP(n int) net.IP { return net.IPv4(127, 1, byte(1+n/250%250), byte(1+n%250)) }

// spareFiles is the number of open files besides connections.
const spareFiles = 200

// checkFiles returns an error if the process may not open that many connections.
func checkFiles(connections int) error {
	if have := maxFiles(); connections+spareFiles > have {
		return fmt.Errorf("%d connections are too many for one process: its limit is %d open files (ulimit -n)", connections, have)
	}
	return nil
}

// codeOf names the reason of a failed login.
func codeOf(err error) string {
	if w, ok := errors.AsType[*wire.Error](err); ok {
		return w.Code.String()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "timeout"
	}
	return err.Error()
}
