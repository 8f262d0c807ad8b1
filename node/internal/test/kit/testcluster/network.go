package testcluster

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/base/system"
	"imroute/testdata/kit/wait"
)

// Host returns the number in Net of the node with a name. Any other name gets a host of its own.
func (c *Cluster) Host(name string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.hosts, name) {
		c.hosts = append(c.hosts, name)
		c.Net.Resize(len(c.hosts))
	}
	return slices.Index(c.hosts, name)
}

// Attach puts a node on the cluster's network, unless the test has done so. Open calls it.
func (c *Cluster) Attach(cfg node.Config) node.Config {
	if c.Net == nil || cfg.Host != nil && cfg.Host.Listen != nil {
		return cfg
	}
	at := c.Net.Host(c.Host(cfg.Name))
	host := *cmp.Or(cfg.Host, &system.Host{})
	if host.ListenPacket == nil {
		host.ListenPacket = at.ListenPacket
	}
	host.Listen = at.Listen
	cfg.Host, cfg.Webhook.DialContext = &host, at.DialContext
	return cfg
}

// Kill ends a node so that no peer and no client is told. It needs Net. The fault begins with the call, which
// may take seconds.
func (c *Cluster) Kill(n *node.Node) {
	host := c.Host(n.Name())
	c.Net.Unplug(host)
	_ = c.Close(n) // it cannot report its end
	c.Net.Plug(host)
}

// DialContext opens a connection on the cluster's network.
func (c *Cluster) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if c.Net != nil {
		return c.Net.DialContext(ctx, network, addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// ListenPacket opens a socket on the cluster's network, for example for a guest.
func (c *Cluster) ListenPacket(bind string) (net.PacketConn, error) {
	if c.Net != nil {
		return c.Net.Host(c.Host("guests")).ListenPacket(bind)
	}
	return net.ListenPacket("udp", cmp.Or(bind, "127.0.0.1:0"))
}

// HTTP returns a client on the cluster's network.
func (c *Cluster) HTTP() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: c.DialContext, DisableKeepAlives: true}}
}

// Serve runs a back end on the cluster's network, and returns its URL.
func (c *Cluster) Serve(handler http.Handler) string {
	listen := new(net.ListenConfig).Listen
	if c.Net != nil {
		listen = c.Net.Host(c.Host("back ends")).Listen
	}
	l, err := listen(c.Ctx, "tcp", "127.0.0.1:0")
	c.Must(err)
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: handler}}
	s.Start()
	c.T.Cleanup(s.Close)
	return s.URL
}

// API returns a client of the nodes' admin API, with the first one's token.
func (c *Cluster) API(nodes ...*node.Node) *admin.Client {
	c.T.Helper()
	cfg := admin.ClientConfig{Token: nodes[0].Parts().Secrets.Secrets().AdminToken, Timeout: wait.Patience, DialContext: c.DialContext}
	for _, n := range nodes {
		cfg.Addrs = append(cfg.Addrs, n.Addrs().Admin)
	}
	api, err := admin.NewClient(cfg)
	c.Must(err)
	c.T.Cleanup(api.Close)
	return api
}
