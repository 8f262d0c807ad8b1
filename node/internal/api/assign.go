package api

import (
	"context"
	"slices"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/api/assign"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport"
	"imroute/raftfsm"
)

// Takers returns the nodes that take clients by a transport, as far as this node knows. Such a node
// is up and not draining in the table, reports that it takes clients, and has a lease.
//
// A node has a lease if the leader received its renewal less than a lease ago. A node without a
// leader names only itself, and no node after its own lease.
func (s *Service) Takers(via string) (nodes []assign.Node) {
	at := clock.Now()
	heard := s.Member.Loads()
	for _, node := range s.Table.Nodes() {
		addr := transport.AddrOf(node.Addrs, via)
		if node.State != raftfsm.Up || addr == "" {
			continue
		}
		load, known := heard.ByNode[node.ID]
		known = known && load.Incarnation == node.Incarnation
		age := time.Duration(load.AgeMS)*time.Millisecond + at - heard.At
		taker := assign.Node{ID: node.ID, Name: node.Name, Addr: addr, Clients: int(load.Clients), At: at - age}
		if node.ID == s.Self {
			if s.Owner.Current() == nil || s.leaseLeft() <= 0 || !s.Host.TakesClients() {
				continue
			}
			// The figure from the leader is as old as those of the other nodes. A newer figure
			// would count clients twice that were sent here meanwhile.
			if !known {
				taker.Clients, taker.At = s.Gateway.Count(), at
			}
		} else if !known || load.Closed || age >= s.Timings.Lease-s.Timings.Margin {
			continue
		}
		nodes = append(nodes, taker)
	}
	return nodes
}

// Unreported tells whether the leader's current report lacks another node that is up. A new leader
// knows only the nodes that have renewed their leases with it.
func (s *Service) Unreported() bool {
	loads := s.Member.Loads().ByNode
	lacks := func(node raftfsm.Node) bool {
		load := loads[node.ID]
		stale := time.Duration(load.AgeMS)*time.Millisecond >= s.Timings.Lease-s.Timings.Margin // from an earlier term
		return node.ID != s.Self && node.State == raftfsm.Up && (load.Incarnation != node.Incarnation || stale)
	}
	return s.leaseLeft() > 0 && slices.ContainsFunc(s.Table.Nodes(), lacks)
}

func (s *Service) Assign(_ context.Context, q AssignQuery) (admin.Assignment, error) {
	if err := s.caughtUp(); err != nil {
		return admin.Assignment{}, err
	}
	to, ok := s.Picker.Pick(q.Client, clock.Now(), s.Takers(q.Transport))
	if !ok {
		return admin.Assignment{}, admin.Errorf(admin.StatusUnavailable,
			"no node takes clients by %s: every node is down, draining, full or without a lease", q.Transport).
			WithHint("try again in a moment; `imctl cluster health` shows what is wrong")
	}
	return admin.Assignment{
		Client: q.Client.ID, Tenant: q.Client.Tenant, Node: to.Name, Transport: q.Transport, Addr: to.Addr, URL: s.clientURL(q.Transport, to.Addr),
		Policy: s.Picker.Policy().String(), Clients: uint32(to.Clients),
	}, nil
}

func (s *Service) ownClientURLs() (urls []string) {
	self, _ := s.Table.Node(s.Self)
	for _, via := range []string{transport.WS, transport.TCP, transport.MQTT} {
		if addr := transport.AddrOf(self.Addrs, via); addr != "" {
			urls = append(urls, s.clientURL(via, addr))
		}
	}
	return urls
}

// clientURL returns how a client reaches a node that advertises addr. Nodes do not publish whether
// their ports use TLS, so this node assumes that all are set up as it is.
func (s *Service) clientURL(via, addr string) string {
	return transport.URL(via, addr, s.ClientTLS || slices.Contains(s.ProxyTLS, via))
}
