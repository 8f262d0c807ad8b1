package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

const (
	// DNSPrefix marks a --join entry that is a DNS name: dns:NAME or dns:NAME:PORT.
	DNSPrefix = "dns:"
	// srvService is the SRV service of a plain name, as in _imroute._udp.example.com.
	srvService, srvProto = "imroute", "udp"
	defaultMeshPort      = 7900
	maxResolved          = 256 // addresses used of one name
)

// Resolver is the part of net.Resolver that Expand needs.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, addrs []*net.SRV, err error)
}

// CheckJoin returns an error unless s is "host", "host:port", "dns:NAME" or "dns:NAME:PORT".
func CheckJoin(entry string) error {
	_, _, _, err := parseJoin(entry)
	return err
}

func parseJoin(entry string) (host, port string, isDNS bool, err error) {
	host, isDNS = strings.CutPrefix(entry, DNSPrefix)
	if bare, ok := bareHost(entry); ok {
		return bare, strconv.Itoa(defaultMeshPort), false, nil
	}
	if !isDNS || strings.Contains(host, ":") {
		host, port, err = net.SplitHostPort(host)
	}
	number := 1
	if err == nil && (port != "" || !isDNS) {
		number, err = net.LookupPort("ip", port)
	}
	if err != nil || number == 0 || isDNS && host == "" {
		return "", "", isDNS, fmt.Errorf("address %q: want HOST, HOST:PORT, dns:NAME or dns:NAME:PORT, with a port from 1 to 65535", entry)
	}
	return host, port, isDNS, nil
}

var hostName = regexp.MustCompile(`^[\pL\pN_][\pL\pN_.-]*$`)

// bareHost accepts a name or an IP address without a port. A number alone is more likely a port.
func bareHost(entry string) (host string, ok bool) {
	if ip, err := netip.ParseAddr(entry); err == nil {
		return ip.String(), true
	}
	if bracketed, err := netip.ParseAddrPort(entry + ":1"); err == nil {
		return bracketed.Addr().String(), true
	}
	return entry, hostName.MatchString(entry) && strings.Trim(entry, "0123456789.") != ""
}

// Expand turns the entries of --join into addresses "host:port", in order and without repetitions.
// A dns: entry stands for all targets of its SRV records, by priority, and for all its A and AAAA
// records with the given port, or 7900. The SRV name is _imroute._udp.NAME, or NAME if it begins
// with an underscore.
//
// Expand looks the names up at each call, since they change. It returns an error for names that it
// could not look up, together with the addresses of the others.
func Expand(ctx context.Context, r Resolver, entries []string) (addrs []string, err error) {
	var errs []error
	seen := map[string]bool{}
	add := func(addr string) {
		if !seen[addr] && len(seen) < maxResolved {
			seen[addr] = true
			addrs = append(addrs, addr)
		}
	}
	for _, e := range entries {
		host, port, isDNS, err := parseJoin(e)
		switch {
		case err != nil:
			errs = append(errs, err)
		case !isDNS:
			add(net.JoinHostPort(host, port))
		default:
			found, err := lookup(ctx, r, host, port)
			for _, addr := range found {
				add(addr)
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", e, err))
			}
		}
	}
	return addrs, errors.Join(errs...)
}

// lookup fails only if the name has neither SRV nor address records.
func lookup(ctx context.Context, r Resolver, name, port string) (addrs []string, err error) {
	service, proto := srvService, srvProto
	if strings.HasPrefix(name, "_") {
		service, proto = "", "" // name is a complete SRV name
	}
	_, records, srvErr := r.LookupSRV(ctx, service, proto, name)
	for _, s := range records {
		if target := strings.TrimSuffix(s.Target, "."); target != "" && s.Port != 0 {
			addrs = append(addrs, net.JoinHostPort(target, strconv.Itoa(int(s.Port))))
		}
	}
	if service == "" {
		return addrs, srvErr
	}
	ips, ipErr := r.LookupNetIP(ctx, "ip", name)
	for _, ip := range ips {
		addrs = append(addrs, net.JoinHostPort(ip.Unmap().String(), cmp.Or(port, strconv.Itoa(defaultMeshPort))))
	}
	if len(addrs) == 0 {
		return nil, cmp.Or(ipErr, errors.New("it has no A, AAAA or SRV records"))
	}
	return addrs, nil
}
