package faults

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"imroute/node/internal/test/kit/nameserver"
)

// nameServers has a server in each node's namespace.
type nameServers []*nameserver.Server

func (all nameServers) silence() {
	for _, server := range all {
		server.Silence()
	}
}

// useNames makes the nodes advertise names, which always resolve to their first addresses.
func (c *Cluster) useNames(t testing.TB) (servers nameServers) {
	conf, wrapper := filepath.Join(c.dir, "resolv.conf"), filepath.Join(c.dir, "imctl-with-names")
	const script = `#!/bin/sh
exec unshare --mount sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' %q %q "$@"
`
	mustDo(t, os.WriteFile(conf, []byte("nameserver 127.0.0.1\n"), 0o600))
	mustDo(t, os.WriteFile(wrapper, fmt.Appendf(nil, script, conf, c.Nodes[0].binary), 0o700))
	c.env = append(c.env, "GODEBUG=netdns=go") // the C library may ask a daemon outside the namespace
	for _, n := range c.Nodes {
		var conn net.PacketConn
		mustDo(t, c.Spaces.enter(c.Spaces.space(n), func() (err error) {
			conn, err = net.ListenPacket("udp4", "127.0.0.1:53")
			return err
		}))
		server := nameserver.Serve(conn)
		t.Cleanup(server.Close)
		for _, named := range c.Nodes {
			server.Set(named.Name+".test", netip.MustParseAddrPort(named.mesh).Addr())
		}
		servers = append(servers, server)
		n.binary = wrapper
		n.args = append(n.args, "--advertise-mesh", n.Name+".test")
	}
	return servers
}

// renumber gives a stopped node another IP address, as a new pod gets one.
func (s *Spaces) renumber(n *Node) error {
	ip := fmt.Sprintf("%s.%d", s.subnet, 101+n.Index)
	n.mesh = fmt.Sprintf("%s:%d", ip, netip.MustParseAddrPort(n.mesh).Port())
	return errors.Join(s.do(n, "ip", "addr", "flush", "dev", "eth0"), s.do(n, "ip", "addr", "add", ip+"/24", "dev", "eth0"))
}
