package serve

import (
	"cmp"
	"log/slog"
	"net"
	"slices"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/auth"
	"imroute/node/member"
)

// defaultData is the data folder of a node that is started without --data.
const defaultData = "imroute-data"

// checkDiscover checks --discover and the flags that belong to it, and completes a start without
// other flags.
func (o *startOptions) checkDiscover() error {
	switch o.Discover.Mode {
	case "", node.DiscoverLAN, node.DiscoverOff:
	default:
		return kit.Usage("", "--discover %q: want lan or off", o.Discover.Mode)
	}
	o.Discover.Choose(o.Join)
	if !o.Discover.Seeks() {
		if o.Discover.Mode == node.DiscoverOff && len(o.Join) > 0 && o.Discover.Secret != "" {
			return kit.Usage("leave out --discover off: with --join, a node announces nothing on the local network",
				"--discover off also turns off finding the cluster by --cluster and --secret")
		}
		if o.Discover.Cluster+o.Discover.Secret != "" || o.Discover.Expect != 0 || o.Discover.Wait != 0 {
			return kit.Usage("add the addresses of all nodes (--join HOST:PORT,HOST:PORT), or --discover lan",
				"--cluster, --secret, --bootstrap-expect and --discover-wait need --join or --discover lan")
		}
		if o.Discover.Founders != "" && o.Bootstrap {
			return kit.Usage("leave out one of them", "--founders is for nodes with --secret, and --bootstrap always bootstraps a cluster")
		}
		// "node start --dev" alone starts a cluster of one node.
		if o.Dev && o.Data == "" && len(o.Join) == 0 {
			o.Data = defaultData
			if member, err := IsMember(o.Data); err == nil && !member {
				o.Bootstrap, o.Name = true, cmp.Or(o.Name, "n1")
			}
		}
		return nil
	}
	if o.Bootstrap || o.Token != "" {
		return kit.Usage("leave out --bootstrap and --token", "with --cluster and --secret, a node finds the cluster or bootstraps it by itself")
	}
	if o.Discover.Mode == node.DiscoverLAN && len(o.Join) > 0 {
		return kit.Usage("leave out one of them", "--discover lan finds the nodes without --join")
	}
	if err := o.Discover.Validate(); err != nil {
		return kit.Usage("", "%w", err)
	}
	o.Data = cmp.Or(o.Data, defaultData)
	return nil
}

// leaveLoopback makes a node that others look for listen on the network, unless the operator chose
// an address.
func (o *startOptions) leaveLoopback(log *slog.Logger) {
	if !o.Discover.Seeks() || o.Dev || o.explicitBinds() || slices.ContainsFunc(o.Join, auth.Loopback) {
		return
	}
	if _, ok := member.LocalAddr(o.Discover.Interfaces); !ok {
		log.Warn("this machine has no address on a network: the node finds only nodes on this machine")
		return
	}
	o.lan = true
	if o.ClientTLS == (node.ClientTLS{}) {
		log.Warn("only clients on this machine can connect: for others pass --client-cert and --client-key, or --behind-tls-proxy")
	}
}

// onLAN moves the port for nodes to the machine's address on the LAN, and those for clients if
// their connections are encrypted. The admin API stays on loopback, because it needs TLS elsewhere.
func onLAN(a wire.Addrs, interfaces []string, clients bool) wire.Addrs {
	ip, ok := member.LocalAddr(interfaces)
	if !ok {
		return a
	}
	move := func(addr string) string {
		_, port, _ := net.SplitHostPort(addr) // a default address, or a remembered one with a port
		return net.JoinHostPort(ip.String(), port)
	}
	a.Mesh = move(a.Mesh)
	if clients {
		a.ClientTCP, a.ClientWS = move(a.ClientTCP), move(a.ClientWS)
	}
	return a
}
