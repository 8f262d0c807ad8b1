package member

import (
	"net/netip"

	"imroute/node/internal/cluster/discover"
)

// DNSPrefix marks an entry of Config.Join that is a DNS name.
const DNSPrefix = discover.DNSPrefix

// CheckCluster returns an error unless name can be the name of a cluster.
func CheckCluster(name string) error { return discover.CheckCluster(name) }

// LocalAddr returns the address at which others on the LAN reach this machine, or false if it has only loopback.
func LocalAddr(interfaces []string) (netip.Addr, bool) { return discover.LocalAddr(interfaces) }
