package bench

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/sync/errgroup"

	"imroute/cli/internal/mqttload"
	"imroute/node/client"
)

// mqttFleet is a set of MQTT clients, spread over some addresses.
type mqttFleet struct {
	t       Target
	addrs   []string
	prefix  string             // of the client ids, which have only letters and digits, as every broker allows
	config  mqttload.Config    // what all clients have in common
	clients []*mqttload.Client // by number; nil after a failed login
	latency stripes            // of the logins
}

// dial logs in all clients, and calls then for each. Both functions may be nil. The first error
// ends it.
func (f *mqttFleet) dial(ctx context.Context, received func(int, []byte), then func(context.Context, int, *mqttload.Client) error) error {
	return f.each(ctx, func(ctx context.Context, i int) (err error) {
		cfg := f.config
		if received != nil {
			cfg.OnMessage = func(payload []byte) { received(i, payload) }
		}
		began := time.Now()
		if f.clients[i], err = f.login(ctx, i, cfg); err != nil {
			return err
		}
		f.latency.add(i, time.Since(began))
		if then == nil {
			return nil
		}
		return then(ctx, i, f.clients[i])
	})
}

// each runs a step of at most a minute for every client, until one fails.
func (f *mqttFleet) each(ctx context.Context, step func(ctx context.Context, i int) error) error {
	g, all := errgroup.WithContext(ctx)
	g.SetLimit(dialAtOnce)
	for i := 0; i < len(f.clients) && all.Err() == nil; i++ {
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(all, time.Minute)
			defer cancel()
			if err := step(ctx, i); err != nil {
				return fmt.Errorf("client %d of %d at %s: %w", i+1, len(f.clients), f.addrs[i%len(f.addrs)], err)
			}
			return nil
		})
	}
	err := g.Wait()
	return cmp.Or(context.Cause(ctx), err)
}

func (f *mqttFleet) login(ctx context.Context, i int, cfg mqttload.Config) (_ *mqttload.Client, err error) {
	cfg.ClientID = fmt.Sprint(f.prefix, i)
	secrets := client.Config{Client: cfg.ClientID} // the target gives certificates and tokens in the SDK's form
	if f.t.Configure != nil {
		if err := f.t.Configure(&secrets); err != nil {
			return nil, err
		}
	}
	if secrets.TokenSource != nil {
		if cfg.Password, err = secrets.TokenSource(ctx); err != nil {
			return nil, err
		}
	}
	conn, err := dialBroker(ctx, f.addrs[i%len(f.addrs)], i, secrets.TLS)
	if err != nil {
		return nil, err
	}
	return mqttload.Start(ctx, conn, cfg)
}

// dialBroker opens the n-th connection to an address of a Target.
func dialBroker(ctx context.Context, addr string, n int, trust *tls.Config) (net.Conn, error) {
	dial := sourceDialer(addr, n)
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	scheme, host, found := strings.Cut(addr, "://")
	switch {
	case !found:
		return dial(ctx, "tcp", addr)
	case scheme == "ws" || scheme == "wss":
		if !strings.Contains(host, "/") {
			addr += "/mqtt"
		}
		web := &http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: trust, DisableKeepAlives: true}}
		socket, _, err := websocket.Dial(ctx, addr, &websocket.DialOptions{HTTPClient: web, Subprotocols: []string{"mqtt"}})
		if err != nil {
			return nil, err
		}
		return websocket.NetConn(context.WithoutCancel(ctx), socket, websocket.MessageBinary), nil
	}
	conn, err := dial(ctx, "tcp", host)
	if err != nil || scheme != "tls" {
		return conn, err
	}
	trust = cmp.Or(trust.Clone(), &tls.Config{})
	trust.ServerName, _, _ = net.SplitHostPort(host) // it was just dialled
	return tls.Client(conn, trust), nil
}

// ended returns the number of connections that have ended, and the reason of one.
func (f *mqttFleet) ended() (n int64, why error) {
	for _, c := range f.clients {
		if err := c.Err(); err != nil {
			n, why = n+1, err
		}
	}
	return n, why
}

func (f *mqttFleet) close() {
	_ = f.each(context.Background(), func(_ context.Context, i int) error { // no step fails
		if f.clients[i] != nil {
			f.clients[i].Close()
		}
		return nil
	})
}

// removeSessions discards the sessions of closed clients, by logging in with a clean one.
func (f *mqttFleet) removeSessions() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg := f.config
	cfg.Persistent = false
	return f.each(ctx, func(ctx context.Context, i int) error {
		if f.clients[i] == nil {
			return nil
		}
		c, err := f.login(ctx, i, cfg)
		if err == nil {
			c.Close()
		}
		return err
	})
}
