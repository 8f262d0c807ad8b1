package serve

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"imroute/node/auth"
)

// meshFollowsAdvertise tells whether the advertised address decides where the mesh listens. An
// address on the network that the operator chose at an earlier start stays.
func (s *settings) meshFollowsAdvertise() bool {
	if s.Dev || s.Mesh.Bind != "" {
		return false
	}
	had, ok := readListenMemory(s.Data)
	if !s.explicitAdvertise() {
		return had.Follows
	}
	// Programs on this machine may rely on loopback, as long as the flags ask for no other node.
	unchanged := had.Advertise != nil && had.Advertise.All == s.advertise && had.Advertise.Mesh == s.Mesh.Advertise
	if unchanged && !had.Follows && len(s.Join) == 0 && !s.Discover.Seeks() {
		return false
	}
	chosen := ok && !had.Follows && !had.LAN && !auth.Loopback(had.Mesh)
	return s.advertise+s.Mesh.Advertise != "" && !chosen
}

// meshBindFor returns where the mesh listens so that it is reached at the advertised address. bind
// is where it would listen otherwise, and onLAN tells whether that is the machine's main address.
func meshBindFor(advertise, bind string, onLAN bool) string {
	advertise = strings.TrimSpace(advertise)
	host, port, err := net.SplitHostPort(advertise)
	if err != nil {
		host = strings.Trim(advertise, "[]")
	}
	usualHost, usualPort, _ := net.SplitHostPort(bind) // a default address, or a remembered one with a port
	if auth.Loopback(host) && port != "" {
		return bind // the end of a tunnel
	}
	ips := addressesOf(host)
	if former, err := netip.ParseAddr(usualHost); len(ips) == 0 && err == nil && !former.IsLoopback() && canListen(former, "0") {
		return bind // a dead name server opens no further address
	}
	for _, ip := range ips {
		// Debian gives a machine's own name a loopback address, which other machines do not dial.
		if ip.IsLoopback() != auth.Loopback(host) || !canListen(ip, "0") {
			continue
		}
		if port != "" && !canListen(ip, port) {
			return bind // a forwarder has that port
		}
		return net.JoinHostPort(ip.String(), cmp.Or(port, usualPort))
	}
	if onLAN || auth.Loopback(host) {
		return bind
	}
	return ":" + usualPort // behind NAT, or with a name that only others can look up
}

// addressesOf puts IPv4 first, as a node that dials does.
func addressesOf(host string) []netip.Addr {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // a new machine's name may be late
	for i, ip := range ips {
		ips[i] = ip.Unmap()
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	return ips
}

func canListen(ip netip.Addr, port string) bool {
	conn, err := net.ListenPacket("udp", net.JoinHostPort(ip.String(), port))
	return err == nil && conn.Close() == nil
}
