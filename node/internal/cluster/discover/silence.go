package discover

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// A host is a node that the operator listed.
type host struct {
	mesh  string           // as it was listed, with a port
	name  string           // HOST:PORT of its announcements, or a dns: entry without records
	addrs []netip.AddrPort // for announcements; empty if the name was not found
}

func meshOf(announce netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(announce.Addr(), announce.Port()-portsAbove)
}

// meshProbe is a QUIC packet of a reserved version, which a server answers with the versions that
// it supports (RFC 9000, section 6). Servers ignore packets of less than 1,200 bytes.
var meshProbe = append([]byte("\xc0\x1a\x2a\x3a\x4a"+probeIDs), make([]byte, 1200)...)[:1200]

const probeIDs = "\x08imroute?\x08imroute?"

func answersProbe(packet []byte) bool {
	return len(packet) > 0 && bytes.HasPrefix(packet[1:], []byte("\x00\x00\x00\x00"+probeIDs))
}

// probe tries the listed mesh ports. Only members open theirs, so an answer reveals a cluster whose
// announcements are blocked or turned off. Only the caller of Send may call it.
func (h *Hosts) probe() {
	for _, host := range h.listed {
		for _, addr := range host.addrs {
			_, _ = h.conn.WriteTo(meshProbe, net.UDPAddrFromAddrPort(meshOf(addr))) // repeated with the next announcement
		}
	}
}

func (h *Hosts) noteAnswer(from string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, host := range h.listed {
		if slices.ContainsFunc(host.addrs, func(addr netip.AddrPort) bool { return meshOf(addr).String() == from }) {
			h.answered = from
		}
	}
}

// member returns a listed mesh address that has answered a probe, or "".
func (h *Hosts) member() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.answered
}

// silence names the listed nodes that this one does not hear, and what to check. It is empty if
// all are heard. A node is recognised by the address that it sends from, or else by its mesh address in advertised.
func (h *Hosts) silence(advertised []string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	own, _ := netip.ParseAddrPort(h.conn.LocalAddr().String())
	heard := func(addr netip.AddrPort) bool {
		// This is the node itself: Debian gives a machine's own name a loopback address.
		if addr.Addr().IsLoopback() && !own.Addr().IsLoopback() && addr.Port() == own.Port() {
			return true
		}
		return time.Since(h.heard[addr.String()]) <= memberTTL
	}
	var unknown, silent, report []string
	for _, host := range h.listed {
		switch {
		case slices.Contains(advertised, host.mesh):
		case len(host.addrs) == 0:
			unknown = append(unknown, host.name)
		case slices.ContainsFunc(host.addrs, heard):
		case host.name == host.addrs[0].String():
			silent = append(silent, host.name+"/udp")
		default:
			silent = append(silent, fmt.Sprintf("%s/udp (%s)", host.name, host.addrs[0].Addr()))
		}
	}
	if len(silent) > 0 {
		report = append(report, "nothing is received from "+strings.Join(silent, ", ")+
			": check that a node runs there with the same --cluster and --secret, that its --mesh is not on loopback, "+
			"and that firewalls allow this UDP port and the mesh port in both directions")
	}
	if len(unknown) > 0 {
		report = append(report, "no address is found for "+strings.Join(unknown, ", ")+": check --join, the name server and /etc/hosts")
	}
	return strings.Join(report, "; ")
}
