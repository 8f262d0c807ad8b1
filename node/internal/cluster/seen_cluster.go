package cluster

import (
	"strings"

	"imroute/node/datadir"
)

// seenCluster returns where this node once saw a member of the cluster that it looks for, or "".
// The record is tied to the cluster's name, because the secret may be replaced.
func (s *Self) seenCluster() string {
	b, _ := s.cfg.Dir.Secret(datadir.SeenCluster) // most folders have none
	cluster, addr, _ := strings.Cut(string(b), "\n")
	if cluster != s.lan.key.Cluster() {
		return ""
	}
	return strings.TrimSpace(addr)
}

// KeepSeenCluster persists that a member was seen at an address.
func (s *Self) KeepSeenCluster(addr string) error {
	return keepSeenCluster(s.cfg.Dir, s.lan.key.Cluster(), addr)
}

func keepSeenCluster(dir *datadir.Dir, cluster, addr string) error {
	return dir.SetSecret(datadir.SeenCluster, []byte(cluster+"\n"+addr+"\n"))
}
