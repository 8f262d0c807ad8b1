package listener

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// ResolveInterfaces returns a copy of urls in which each listener with Spec.Interface has an address of that
// interface. One for both families gets its second address as a further listener, at the end.
func ResolveInterfaces(urls []string) ([]string, error) {
	resolved := slices.Clone(urls)
	for i, text := range urls {
		spec, err := Parse(text)
		if err != nil || spec.Interface == "" { // Config.Validate reports the error
			continue
		}
		host, port, _ := net.SplitHostPort(spec.Addr) // Parse has checked it
		ips, err := interfaceAddresses(spec.Interface, host)
		if err != nil {
			return nil, fmt.Errorf("mqtt-listener %.200q: interface %s: %w", text, spec.Interface, err)
		}
		at := func(ip netip.Addr) string {
			return strings.Replace(text, spec.Addr, net.JoinHostPort(ip.String(), port), 1)
		}
		resolved[i] = at(ips[0])
		if len(ips) > 1 {
			resolved = append(resolved, at(ips[1]))
		}
	}
	return resolved, nil
}

// interfaceAddresses returns the interface's first address of each family that host allows, IPv4 first.
func interfaceAddresses(name, host string) (ips []netip.Addr, _ error) {
	device, err := net.InterfaceByName(name)
	if err != nil {
		return nil, err
	}
	addrs, err := device.Addrs()
	if err != nil {
		return nil, err
	}
	for _, addr := range addrs {
		prefix, err := netip.ParsePrefix(addr.String())
		ip := prefix.Addr()
		hasFamily := slices.ContainsFunc(ips, func(other netip.Addr) bool { return other.Is4() == ip.Is4() })
		if err == nil && !hasFamily && covers(host, ip) && (ip.Is4() || !ip.IsLinkLocalUnicast()) {
			ips = append(ips, ip)
		}
	}
	if len(ips) == 0 {
		return nil, errors.New("it has no such address: bring it up before the node starts, and leave the listener's host empty")
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	return ips, nil
}

// covers reports whether the host of a listener includes an address.
func covers(host string, ip netip.Addr) bool {
	given, err := netip.ParseAddr(host)
	if err != nil {
		return host == "" || host == "localhost" && ip.IsLoopback()
	}
	return given == ip || given.IsUnspecified() && given.Is4() == ip.Is4()
}
