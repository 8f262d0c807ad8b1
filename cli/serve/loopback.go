package serve

import (
	"log/slog"
	"net"
	"net/netip"
	"strings"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/discover"
)

// meshFollowsJoin tells whether a new node with a join token has only --join to choose its mesh address by.
func (s *settings) meshFollowsJoin() bool {
	if s.Dev || s.Discover.Seeks() || len(s.Join) == 0 || s.Mesh.Bind+s.Mesh.Advertise+s.advertise != "" {
		return false
	}
	member, err := IsMember(s.Data)
	return err == nil && !member
}

// meshBindToward moves bind to the address from which this machine reaches the first usable host of
// join. It returns bind itself if that host is this machine.
func meshBindToward(join []string, bind string, source func(netip.Addr) netip.Addr) string {
	_, port, _ := net.SplitHostPort(bind) // a default address
	for _, addr := range join {
		addr = strings.TrimPrefix(addr, discover.DNSPrefix)
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			host = strings.Trim(addr, "[]")
		}
		for _, ip := range addressesOf(host) {
			switch from := source(ip); {
			case from.IsLoopback() || from == ip:
				return bind
			case from.IsValid():
				return net.JoinHostPort(from.String(), port)
			}
		}
	}
	return bind
}

// sourceFor returns this machine's address on the route to ip, or the zero address. It sends nothing.
func sourceFor(ip netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 7900)))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	local, _ := netip.ParseAddrPort(conn.LocalAddr().String()) // a socket's address is well-formed
	return local.Addr().Unmap()
}

// tellPrivate warns of ports that get the host of --advertise, but listen on loopback. A port with an
// advertised address of its own is behind a proxy.
func (s *settings) tellPrivate(bound wire.Addrs, log *slog.Logger) {
	if s.advertise == "" || auth.Loopback(s.advertise) {
		return
	}
	var private []string
	for i, name := range [4]string{1: "client", 2: "client-ws", 3: "admin"} {
		if name != "" && binds(&s.Config)[i].Advertise == "" && auth.Loopback(*kit.Listeners(&bound)[i]) {
			private = append(private, name)
		}
	}
	if len(private) > 0 {
		log.Warn("these ports listen on loopback despite --advertise, so only this machine can connect to them",
			"listener", strings.Join(private, ","),
			"hint", "to open them, give --client :7901 and --client-ws :7902 with --client-cert and --client-key, "+
				"and --admin :7903 with --admin-node-cert")
	}
}
