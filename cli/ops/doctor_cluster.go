package ops

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/cli/kit"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/dial"
)

const (
	clockApart = 2 * time.Second     // nodes tell their times within that
	endsSoon   = 14 * 24 * time.Hour // left of a certificate
	portWait   = 2 * time.Second
	slowest    = 500 * time.Millisecond // for one write of a hundred
)

// cluster checks the running cluster, if one is known.
func (d *doctor) cluster(ctx context.Context) error {
	t, err := d.AdminTarget(true)
	if err != nil {
		if f := kit.AsFailure(err, ""); f.Code != "no_cluster" {
			return err
		}
		d.free()
		d.say("cluster", fine, "none is known yet, so only this machine was checked")
		return nil
	}
	return d.WithAdmin(ctx, func(ctx context.Context, c *admin.Client) error {
		o, err := c.Overview(ctx)
		if err != nil {
			return err
		}
		d.health(o.Cluster)
		members := len(o.Nodes)
		up := slices.DeleteFunc(o.Nodes, func(n admin.NodeDetail) bool { return n.State == admin.StateDown || n.State == admin.StateUnreachable })
		d.versions(o.Cluster, up)
		d.nodes(up)
		d.ports(ctx, up)
		d.mqtt(up)
		if dev := d.access(ctx, t); !dev {
			d.advise(ctx, c, up, members)
			d.adviseOnMembership(o.Cluster)
		}
		return nil
	})
}

// access tells whether operators need a token, and returns true for a cluster in development mode.
func (d *doctor) access(ctx context.Context, t kit.Target) (dev bool) {
	stranger, err := (kit.Target{Admin: t.Admin, CA: t.CA}).Dial(d.App)
	if err != nil {
		return false
	}
	defer stranger.Close()
	if _, err = stranger.Nodes(ctx); err == nil {
		d.say("tokens", fine, "none are needed, because this cluster is for development: any program on this machine may do everything")
	} else if admin.IsUnauthorized(err) {
		d.say("tokens", fine, "clients and operators need one")
	}
	return err == nil
}

func (d *doctor) health(s admin.ClusterStatus) {
	for _, p := range s.Problems {
		d.say("health", problem, "%s", p)
	}
	for _, hint := range s.Hints {
		d.say("settings", warning, "%s", hint)
	}
	switch {
	case s.Voters == 1:
		d.say("voters", warning, "the cluster stops when its only voter stops: add two nodes")
	case len(s.Problems) == 0:
		d.say("voters", fine, "%d, of which %d may fail", s.Voters, s.MayFail)
	}
	if s.ZoneMayFail { // otherwise a hint says why not
		d.say("zones", fine, "any one may fail")
	}
}

// release returns the version of a node, whether or not it was built with the store.
func release(n admin.NodeDetail) string { return strings.TrimSuffix(n.Version, "+nostore") }

func (d *doctor) versions(s admin.ClusterStatus, nodes []admin.NodeDetail) {
	var of []string
	differ := false
	for _, n := range nodes {
		of = append(of, n.Name+" has "+n.Version)
		differ = differ || release(n) != release(nodes[0])
	}
	switch {
	case differ:
		d.say("versions", warning, "%s. Install one version everywhere, then run \"%s cluster restart\"", strings.Join(of, ", "), d.Program())
	case s.PossibleLevel > s.FeatureLevel:
		d.say("versions", warning, "the cluster does not use what its version can do: run \"%s cluster upgrade\"", d.Program())
	case len(nodes) > 0:
		d.say("versions", fine, "%s on all nodes", release(nodes[0]))
	}
}

// nodes checks what the nodes say about themselves: clocks, disks, and their links to each other.
func (d *doctor) nodes(nodes []admin.NodeDetail) {
	var clocks []admin.NodeDetail // the nodes whose time is known
	links := 0
	for _, n := range nodes {
		if !n.Reachable {
			d.say("links", problem, "%s does not answer the other nodes: look at its log and at the network", n.Name)
			continue
		}
		clocks = append(clocks, n)
		if len(n.Detail.PeersUp) == 0 && len(n.Detail.PeersDown) > 0 {
			d.say("links", problem, "%s receives nothing from the other nodes. If the others run, do not restart them: "+
				"open UDP to and from %s in the firewall, and check that machine's network", n.Name, n.Mesh)
		}
		for _, down := range n.Detail.PeersDown {
			if slices.ContainsFunc(nodes, func(o admin.NodeDetail) bool { return o.Name == down }) {
				d.say("links", problem, "%s has no connection to %s: open UDP port 7900 between them, or the one that --mesh names, in both directions", n.Name, down)
			}
		}
		links += len(n.Detail.PeersUp)
		if sync := time.Duration(n.Detail.FsyncP99US) * time.Microsecond; sync > slowest {
			d.say("disks", warning, "%s: one write of a hundred takes %s, and logins wait for it: %s", n.Name, kit.Short(sync), fasterDisk)
		}
	}
	if !slices.ContainsFunc(d.findings, func(f finding) bool { return f.Check == "links" }) {
		d.say("links", fine, "all nodes reach each other (%s)", kit.Plural(links/2, "connection", "connections"))
	}
	if len(clocks) == 0 {
		return
	}
	byClock := func(a, b admin.NodeDetail) int { return cmp.Compare(a.Detail.ClockMS, b.Detail.ClockMS) }
	first, last := slices.MinFunc(clocks, byClock), slices.MaxFunc(clocks, byClock)
	if apart := time.Duration(last.Detail.ClockMS-first.Detail.ClockMS) * time.Millisecond; apart > clockApart {
		d.say("clocks", warning, "%s is %s ahead of %s: let NTP set the clocks of all machines", last.Name, kit.Short(apart), first.Name)
	} else {
		d.say("clocks", fine, "no two nodes differ by more than %s", kit.Short(clockApart))
	}
}

// ports looks at each port for clients and operators as a stranger on this machine would.
func (d *doctor) ports(ctx context.Context, nodes []admin.NodeDetail) {
	var names, addrs []string
	for _, n := range nodes {
		names = append(names, n.Name+"'s client port", n.Name+"'s WebSocket port", n.Name+"'s admin port")
		addrs = append(addrs, n.ClientTCP, hostPort(n.ClientWS), n.Admin)
		if n.MQTT != "" {
			names, addrs = append(names, n.Name+"'s MQTT port"), append(addrs, n.MQTT)
		}
	}
	certs, errs := make([]*x509.Certificate, len(addrs)), make([]error, len(addrs))
	var looks sync.WaitGroup
	for i, addr := range addrs {
		looks.Go(func() { certs[i], errs[i] = certificateAt(ctx, addr) })
	}
	looks.Wait()
	const replace = "Replace its file, and the node reads that again by itself"
	before := len(d.findings)
	for i, cert := range certs {
		host, _, _ := net.SplitHostPort(addrs[i])
		ends := ""
		if cert != nil {
			ends = cert.NotAfter.Format(time.DateOnly)
		}
		switch {
		case cert != nil && time.Until(cert.NotAfter) < 0:
			d.sayOf(names[i], "certificates", problem, "expired on "+ends+". "+replace)
		case cert != nil && len(cert.DNSNames)+len(cert.IPAddresses) == 0:
			d.sayOf(names[i], "certificates", warning, "has no name of a host (subject alternative name), so most clients refuse it. "+replace)
		case cert != nil && cert.VerifyHostname(host) != nil:
			d.sayOf(names[i], "certificates", warning, "is not made for "+host+", so clients refuse that address. "+replace)
		case cert != nil && time.Until(cert.NotAfter) < endsSoon:
			d.sayOf(names[i], "certificates", warning, "expires on "+ends+". "+replace)
		case cert != nil || addrs[i] == "" || auth.Loopback(addrs[i]): // without an address there is no such port
		case errs[i] != nil:
			d.sayOf(names[i], "ports", warning, "cannot be reached from this machine. If clients or operators should reach them, open them in the firewall, "+
				"and check that the node has --client, --client-ws and --admin. With --advertise alone, they listen on loopback")
		default:
			d.sayOf(names[i], "ports", warning, "no TLS. Let only a proxy that encrypts reach these ports, or give the nodes --client-cert")
		}
	}
	if len(d.findings) == before {
		d.say("ports", fine, "with TLS, or for their own machine only")
	}
}

// mqtt tells whether MQTT clients have a node to go to when theirs fails. A cluster without MQTT has
// no such finding.
func (d *doctor) mqtt(nodes []admin.NodeDetail) {
	var with, without []string
	for _, n := range nodes {
		if n.MQTT != "" {
			with = append(with, n.Name)
		} else {
			without = append(without, n.Name)
		}
	}
	switch {
	case len(with) == 1 && len(nodes) > 1:
		d.say("MQTT", warning, "only %s serves it, so its clients have no other node when that one fails: give the others --mqtt too", with[0])
	case len(with) > 0 && len(without) > 0:
		d.say("MQTT", fine, "served by %s, but not by %s: send no MQTT clients there", strings.Join(with, ", "), strings.Join(without, ", "))
	case len(with) > 0:
		d.say("MQTT", fine, "served by %s", strings.Join(with, ", "))
	}
}

// sayOf says the same of several things in one finding.
func (d *doctor) sayOf(what, check, state, text string) {
	for i, f := range d.findings {
		if f.Check == check && strings.HasPrefix(f.Found, text) {
			d.findings[i].Found += ", " + what
			return
		}
	}
	d.say(check, state, "%s: %s", text, what)
}

// certificateAt returns the certificate that a port shows, or nil if it does not speak TLS.
func certificateAt(ctx context.Context, addr string) (*x509.Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, portWait)
	defer cancel()
	conn, err := new(dial.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	// Nothing is sent, and an ended certificate should be seen.
	c := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	if err := c.HandshakeContext(ctx); err != nil {
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, err
		}
		return nil, nil //nolint:nilerr // the port speaks another protocol
	}
	return c.ConnectionState().PeerCertificates[0], nil
}

// hostPort returns host and port of an advertised address, which may be a proxy's URL.
func hostPort(addr string) string {
	u, err := url.Parse(addr)
	if err != nil || u.Host == "" {
		return addr
	}
	usual := "80"
	if u.Scheme == "wss" {
		usual = "443"
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), usual))
}
