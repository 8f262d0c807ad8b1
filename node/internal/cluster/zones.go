package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/routing/leader"
	"imroute/raftfsm"
)

// zones describes the named zones, in their order. It is empty if no node has one.
func (s *Survey) zones(nodes []raftfsm.Node) (zones []admin.Zone) {
	members := map[string][]wire.NodeID{}
	for _, n := range nodes {
		if n.Zone != "" {
			members[n.Zone] = append(members[n.Zone], n.ID)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		zone := admin.Zone{Name: name, MayFail: s.survives(members[name])}
		for _, id := range members[name] {
			if s.isUp(id) {
				zone.NodesUp++
			}
			if slices.Contains(s.voters, id) {
				zone.Voters++
			}
		}
		zones = append(zones, zone)
	}
	return zones
}

// zoneMayFail tells whether any one zone may fail. A node without a zone is a zone of its own.
func (s *Survey) zoneMayFail(nodes []raftfsm.Node, zones []admin.Zone) bool {
	return len(zones) > 0 &&
		!slices.ContainsFunc(zones, func(z admin.Zone) bool { return !z.MayFail }) &&
		!slices.ContainsFunc(nodes, func(n raftfsm.Node) bool { return n.Zone == "" && !s.survives([]wire.NodeID{n.ID}) })
}

// checkZones names the zones that must not fail. These are hints, because a cluster in two zones would never be ok.
func checkZones(st *admin.ClusterStatus, s *Survey, nodes []raftfsm.Node) {
	st.Zones = s.zones(nodes)
	st.ZoneMayFail = s.zoneMayFail(nodes, st.Zones)
	var without []string
	for _, n := range nodes {
		if n.Zone == "" && n.State != raftfsm.Down {
			without = append(without, n.Name)
		}
	}
	if len(st.Zones) > 0 && len(without) > 0 {
		st.Hints = append(st.Hints, "these nodes have no --zone, so each counts as a zone of its own: "+strings.Join(without, ", "))
	}
	for _, z := range st.Zones {
		if !z.MayFail {
			st.Hints = append(st.Hints, fmt.Sprintf("the cluster would not survive the loss of zone %s, which has %d of %d voters: %s",
				z.Name, z.Voters, st.Voters, zoneRemedy(st, z, len(st.Zones)+len(without))))
		}
	}
}

// zoneRemedy is for a zone that must not fail. places counts the zones, and the nodes without one.
func zoneRemedy(st *admin.ClusterStatus, z admin.Zone, places int) string {
	switch {
	case places < leader.MinVoters:
		return "run nodes in three zones"
	case st.Settings.TargetVoters < leader.MinVoters:
		return "run `imctl cluster settings --target-voters 3`"
	case st.NodesDown > 0:
		return "start the nodes that are down, or replace them in their zones"
	case st.Voters-z.Voters >= st.Quorum:
		return "wait until the other zones' voters and their replicas of the store have caught up"
	}
	return "add nodes in the other zones, and the votes move by themselves, except those of `imctl node promote`"
}
