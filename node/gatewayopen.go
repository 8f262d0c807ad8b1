package node

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/api/server"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/gateway"
	"imroute/node/internal/transport"
	"imroute/node/web"
	"imroute/raftfsm"
)

// newGateway makes the gateway, which takes no clients before the first lease.
func (n *Node) newGateway() (err error) {
	cfg := gateway.Config{
		TCP: n.cfg.ClientTCP.Bind, WS: n.cfg.ClientWS.Bind, DevMode: n.cfg.Dev, Idle: n.cfg.Idle, MaxPayload: n.cfg.MaxPayload,
		Listen: n.clientListen(), AllowedOrigins: n.cfg.AllowedOrigins,
		MaxSessions: n.cfg.MaxSessions, MaxConnections: n.fitConnections(), LoginRate: n.cfg.LoginRate, AnyOrigin: n.cfg.AnyOrigin,
		// A login that has to wait for a lease to run out must not time out before.
		LoginTimeout: 2*n.cfg.Timings.Lease + n.cfg.Timings.Quiet,
		Limits:       n.cfg.Limits,
		Backend:      n.sessions.Backend(), Journal: n.journal, Trace: &n.trace, Logger: n.log.With("part", "gateway"),
		TimeToLogIn: n.cfg.LoginTimeout, TLSRecordSize: n.cfg.ClientTLSOptions.RecordSize,
		DrainTimeout: n.cfg.DrainTimeout, CheckName: n.checkName, MayAdmit: n.mayAdmit, IsPrivate: n.tableRules().IsPrivate,
		RestrictsSlots: n.cfg.RestrictSlots || !n.cfg.Dev,
		Refusals:       n.refusals, Now: n.wall.Now,
		MaxLag: max(n.cfg.Timings.Heartbeat/4, n.cfg.Timings.Lease/32), OwnProcess: n.cfg.OwnProcess,
	}
	if n.verifier, err = n.clientAuth(); err != nil {
		return err
	}
	cfg.Auth = n.verifier
	if c := n.cfg.ClientTLS; c.CertFile != "" || c.KeyFile != "" {
		if cfg.TLS, err = n.files.Certificate("--client-cert and --client-key", c.CertFile, c.KeyFile); err != nil {
			return err
		}
		cfg.TLS.CipherSuites = n.cfg.ClientTLSOptions.cipherSuites()
	}
	if cfg.Fronts, err = n.mqttFronts(cfg.TLS); err != nil {
		return err
	}
	cfg.Mux = n.clientMux(cfg.TLS != nil)
	if n.gateway, err = gateway.New(cfg); err != nil {
		return err
	}
	n.removals.Attach(n.gateway.Withdraw)
	n.removals.Attach(n.withdrawFromReplays)
	n.gateway.SetAccepting(false, wire.NoQuorum)
	if n.cfg.Limits.File != "" {
		return n.files.Add("--tenants", n.gateway.ReadLimits, n.cfg.Limits.File)
	}
	return nil
}

// fitConnections returns how many clients can connect within the limit of open files.
func (n *Node) fitConnections() int {
	fit, warning := guard.FitClients(n.cfg.MaxSessions)
	if warning != "" && !n.cfg.Dev && n.cfg.ClientTCP.Bind+n.cfg.ClientWS.Bind != "" { // otherwise few clients come
		n.log.Warn(warning)
	}
	return fit
}

// advertised completes the operator's address with the bound one. A full address stays, a host gets
// the bound port, and an empty address becomes the bound address.
func advertised(b Bind, bound string) string {
	if b.Advertise == "" {
		return bound
	}
	if _, _, err := net.SplitHostPort(b.Advertise); err == nil || strings.Contains(b.Advertise, "://") {
		return b.Advertise
	}
	_, port, err := net.SplitHostPort(bound)
	if err != nil {
		return b.Advertise
	}
	return net.JoinHostPort(b.Advertise, port)
}

// clientMux answers the plain HTTP requests on the WebSocket port. overTLS: the port speaks TLS.
func (n *Node) clientMux(overTLS bool) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", web.Handler(web.Config{Demo: n.cfg.Dev, Nodes: n.webNodes, TLS: overTLS}))
	mux.HandleFunc(admin.AssignPath, func(w http.ResponseWriter, r *http.Request) {
		assign := func(ctx context.Context, q api.AssignQuery) (admin.Assignment, error) {
			return n.assignFor(ctx, q, r.Host)
		}
		server.AssignHandler(assign, n.cfg.AnyOrigin).ServeHTTP(w, r)
	})
	// For balancers that check the port to which they forward. Anybody may ask here, so the answer has no reasons.
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if !n.api.Ready().Ready {
			http.Error(w, "not ready", http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, "ok\n") // a caller that is gone needs no answer
	})
	return mux
}

// assignFor chooses a node for a request whose Host header is host. See Config.ProxyHost.
func (n *Node) assignFor(ctx context.Context, q api.AssignQuery, host string) (admin.Assignment, error) {
	to, err := n.api.Assign(ctx, q)
	proxied, _ := path.Match(strings.ToLower(n.cfg.ProxyHost), lowerHost(host)) // a wrong pattern matches nothing
	if err != nil || n.cfg.ProxyHost == "" || !proxied {
		return to, err
	}
	if node, ok := n.fsm.NodeByName(to.Node); ok && (strings.Contains(to.Addr, "://") || lowerHost(to.Addr) != lowerHost(node.Addrs.Mesh)) {
		return to, nil // the operator advertises an address for clients
	}
	// The Go SDK asks for TCP by default, and follows a URL of either kind.
	if q.Transport != transport.WS && q.Transport != transport.TCP {
		return admin.Assignment{}, admin.Errorf(admin.StatusNotFound, "%s has no address for %s", host, q.Transport).WithHint("ask with transport=ws")
	}
	to.URL = "wss://" + host + transport.PathWS
	to.Addr = to.URL
	return to, nil
}

func lowerHost(hostPort string) string { return strings.ToLower((&url.URL{Host: hostPort}).Hostname()) }

// webNodes lists the nodes for the chat page of development mode.
func (n *Node) webNodes() []web.Node {
	var list []web.Node
	for _, node := range n.fsm.Nodes() {
		list = append(list, web.Node{Name: node.Name, Addr: node.Addrs.ClientWS, Up: node.State == raftfsm.Up, Here: node.ID == n.id})
	}
	return list
}
