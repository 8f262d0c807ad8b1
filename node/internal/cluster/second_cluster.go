package cluster

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster/discover"
	"imroute/raftfsm"
)

// Two clusters with one name and secret can arise where the nodes cannot know of each other, as with split DNS or a
// copied data folder. This file decides which one gives way, if any, and give_way.go carries that out.
//
// The invariant is that a cluster gives way by itself only if the other one has every durable change that it has
// acknowledged. Whatever a node does not know counts as such a change.

// covers reports whether the cluster of a has every durable change of the cluster of b.
func covers(a, b discover.Announcement) bool {
	x, y := a.Summary, b.Summary
	if !x.Compares || a.Cluster != b.Cluster { // only copies of one folder have changes in common
		x.Table, x.Store = nil, nil
	}
	return y.Compares && x.Table.Include(y.Table) && x.Store.Include(y.Store)
}

// givesWay reports whether the cluster of a gives way to that of b. It never holds in both directions.
func givesWay(a, b discover.Announcement) bool {
	x, y := a.Summary, b.Summary
	order := cmp.Or(cmp.Compare(x.Clients, y.Clients), cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(x.Members, y.Members))
	return covers(b, a) && (!covers(a, b) || order < 0)
}

// Summary describes this node's cluster. Call it only after Attach.
//
// Without a lease the table proves nothing: a node that has started without a majority has not even applied its log.
func (s *Self) Summary() discover.Summary {
	table := s.cfg.Table
	current := s.isCurrent() // first, so that the table is at least as new
	sum := discover.Summary{
		Nodes: max(len(table.Nodes()), len(s.Peers.Others())+1), Clients: table.Stats().Routes,
		Serving: current && !s.Superseded(), Superseded: s.Superseded(),
		Compares: current,
		Table:    table.Versions(), Store: s.lan.storeVersions(),
		Epoch: table.LatestEpoch(), Offer: s.lan.offer.Load(), Accepted: s.lan.accepted.Load(),
	}
	sum.Stores = s.cfg.Dir.HasSecret(datadir.History) || current && len(sum.Table)+len(sum.Store) > 0
	members := fnv.New64a()
	for _, n := range table.Nodes() {
		fmt.Fprintln(members, n.ID, n.Addrs.Mesh)
	}
	sum.Members = members.Sum64()
	return sum
}

func (s *Self) isCurrent() bool { return s.leased.Load() && s.lan.lease.Holds(clock.Now()) }

// asAnnounced returns the fields of this node's announcement that givesWay compares.
func (s *Self) asAnnounced() discover.Announcement {
	return discover.Announcement{Cluster: s.Identity().Cluster, Summary: s.Summary()}
}

// IsMember implements discover.AnnouncedNode. Without a lease, this node cannot tell, and accepts every node.
func (s *Self) IsMember(id wire.NodeID, mesh string) bool {
	n, known := s.cfg.Table.Node(id)
	return !s.isCurrent() || known && n.State != raftfsm.Down && n.Addrs.Mesh == mesh
}

// Foreign lists the members of other clusters with the same name and secret, and of copies of this one.
func (s *Self) Foreign() []discover.Announcement {
	if s.lan.agent != nil {
		return s.lan.agent.Foreign()
	}
	probed := s.probed.Load()
	if probed == nil {
		return nil
	}
	// A node may have joined, and even left again, since the probe began.
	return slices.DeleteFunc(slices.Clone(*probed), func(a discover.Announcement) bool {
		_, member := s.cfg.Table.Node(a.Node)
		return member || s.cfg.Table.Removed(a.Node)
	})
}

// rivals returns those of Foreign that serve.
func (s *Self) rivals() []discover.Announcement {
	return slices.DeleteFunc(s.Foreign(), func(a discover.Announcement) bool { return !a.Summary.Serving })
}

const probeEvery = 10 * time.Second

// probeForCopies replaces the discovery on a node without a secret. Such a node can authenticate only its own cluster.
// While it is the only member, any other node of that cluster with a lease belongs to a copy. The node does not learn
// what that copy has. A copy answers only if it counts this node among its members, so it has several, makes no probes
// itself, and never gives way.
func (m *Member) probeForCopies(ctx context.Context) {
	for m.self.lan.agent == nil && len(m.self.cfg.Join) > 0 && clock.Tick(ctx, probeEvery) {
		var found []discover.Announcement
		if len(m.Table.Nodes()) == 1 && m.self.leased.Load() {
			for _, a := range m.self.probeAll(ctx, atAny(m.placesToLook(ctx)), 0) {
				if q := a.standing.Quorum; q != nil && q.Works {
					other := discover.Announcement{Node: a.node, Name: a.node.String(), Cluster: m.self.Identity().Cluster, Mesh: a.addr}
					other.Summary.Serving = true
					found = append(found, other)
				}
			}
		}
		m.self.probed.Store(&found)
	}
}

// OtherClusters returns a problem for each other cluster with this one's name and secret. It has what an operator needs
// to choose between them.
func (s *Self) OtherClusters() (problems []string) {
	reported := map[[2]uint64]bool{}
	for _, other := range s.Foreign() {
		id := [2]uint64{other.Cluster, other.Summary.Members}
		if reported[id] {
			continue
		}
		reported[id] = true
		own, state := s.asAnnounced(), "Both keep serving, and rollouts are paused"
		switch {
		case own.Summary.Superseded:
			state = "This one has stopped serving"
		case !other.Summary.Serving:
			state = "The other does not serve"
		}
		problems = append(problems, fmt.Sprintf("another cluster, %016x (node %s, %s), has this cluster's name and secret. "+
			"This cluster, %016x, has %s. The other has %s. %s. Run `imctl cluster give-up` at the one that you do not keep",
			other.Cluster, other.Name, other.Mesh, own.Cluster, describeCluster(own, other), describeCluster(other, own), state))
	}
	if why := s.otherLineage(); why != "" && len(problems) == 0 && s.leased.Load() { // otherwise see LeftBehind
		problems = append(problems, why)
	}
	if offer := s.cfg.Table.Offer(); offer.ID != 0 && !offer.Final {
		problems = append(problems, "this cluster stores nothing, because it is about to give way to another one. "+
			"If `imctl cluster give-up` was interrupted, run it again, or with --cancel")
	}
	return problems
}

// describeCluster returns what the cluster of a has, compared with that of b.
func describeCluster(a, b discover.Announcement) string {
	onlyTable, onlyStore := a, a
	onlyTable.Summary.Store, onlyStore.Summary.Table = nil, nil
	data := "stored messages or MQTT data, and keys, bans, blocks or settings of its own"
	switch {
	case covers(b, a):
		data = "nothing to lose"
	case !a.Summary.Compares:
		data = "perhaps data of its own"
	case covers(b, onlyStore):
		data = "keys, bans, blocks or settings of its own"
	case covers(b, onlyTable):
		data = "stored messages or MQTT data of its own"
	}
	if a.Summary.Nodes == 0 {
		return data
	}
	return fmt.Sprintf("%d node(s), %d client(s) and %s", a.Summary.Nodes, a.Summary.Clients, data)
}
