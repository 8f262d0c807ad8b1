// Package proxy finds the address of a client whose connection comes through a trusted proxy. The
// proxy names it in a header of the PROXY protocol, or in X-Forwarded-For.
//
// Connections from other peers are not touched, so nobody else can claim an address.
package proxy

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Trusted lists the networks of the proxies whose word counts.
type Trusted []netip.Prefix

// ParseTrusted reads addresses and networks, such as 10.0.0.7 and 10.0.0.0/8.
func ParseTrusted(list []string) (Trusted, error) {
	var t Trusted
	for _, entry := range list {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}
		network, err := netip.ParsePrefix(entry)
		if ip, notIP := netip.ParseAddr(entry); notIP == nil {
			network, err = plain(ip).Prefix(plain(ip).BitLen())
		}
		if err != nil || network.Addr().Is4In6() {
			return nil, fmt.Errorf("%.80q: want an IP address or a network without a port, such as 10.0.0.7 or 10.0.0.0/8", entry)
		}
		t = append(t, network.Masked())
	}
	return t, nil
}

// plain returns ip as the lists of operators have it.
func plain(ip netip.Addr) netip.Addr { return ip.Unmap().WithZone("") }

func (t Trusted) has(ip netip.Addr) bool {
	return slices.ContainsFunc(t, func(network netip.Prefix) bool { return network.Contains(ip) })
}

// forwardedFor returns the client of a request from peer with these X-Forwarded-For headers. Each
// proxy appends its own peer, so the last address that is not trusted is the client. What stands
// before it is the client's own claim.
func (t Trusted) forwardedFor(peer address, headers []string) address {
	for _, header := range slices.Backward(headers) {
		for _, entry := range slices.Backward(strings.Split(header, ",")) {
			previous, ok := parseAddress(strings.TrimSpace(entry))
			if !ok || !t.has(peer.Addr()) {
				return peer
			}
			peer = previous
		}
	}
	return peer
}

// address is a net.Addr. Its port is 0 if the proxy did not name one.
type address struct{ netip.AddrPort }

func newAddress(ip netip.Addr, port uint16) address {
	return address{netip.AddrPortFrom(plain(ip), port)}
}

// parseAddress reads an IP address, with or without a port.
func parseAddress(s string) (address, bool) {
	if withPort, err := netip.ParseAddrPort(s); err == nil {
		return newAddress(withPort.Addr(), withPort.Port()), true
	}
	ip, err := netip.ParseAddr(strings.Trim(s, "[]"))
	return newAddress(ip, 0), err == nil
}

func (address) Network() string { return "tcp" }

func (a address) String() string {
	if a.Port() == 0 {
		return a.Addr().String()
	}
	return a.AddrPort.String()
}
