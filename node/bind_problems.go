package node

import (
	"maps"
	"net"
	"slices"
	"strconv"

	"imroute/raftfsm"
)

// bindProblems returns the entries of internalConfig.BindProblems that degrade health. Once the node is ready, they lack the
// ports that another member has taken over, because clients still reach the cluster there. Any goroutine may call it.
func (n *Node) bindProblems() map[int]string {
	if left := n.lostPorts.Load(); left != nil {
		return maps.Clone(*left)
	}
	return maps.Clone(n.cfg.BindProblems)
}

// yieldPorts needs a current table.
func (n *Node) yieldPorts() {
	left, own := n.bindProblems(), n.Addrs()
	maps.DeleteFunc(left, func(port int, _ string) bool {
		at := func(addr string) string {
			host, _, _ := net.SplitHostPort(addr) // a URL has no port of this machine, and matches nothing
			return net.JoinHostPort(host, strconv.Itoa(port))
		}
		return slices.ContainsFunc(n.fsm.Nodes(), func(other raftfsm.Node) bool {
			a := other.Addrs
			return other.ID != n.id && other.State != raftfsm.Down &&
				(a.Mesh == at(own.Mesh) || a.ClientTCP == at(own.ClientTCP) || a.ClientWS == at(own.ClientWS) || a.Admin == at(own.Admin))
		})
	})
	n.lostPorts.Store(&left)
}
