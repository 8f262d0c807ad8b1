package upgradetest

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// The snapshot and the log of each frozen folder give the table that its release reported. No node
// is started here, because a start voids the routes.
func TestFrozenTables(t *testing.T) {
	eachSample(t, func(t *testing.T, s *sample) {
		self := s.Nodes[0].ID
		table := raftfsm.NewFSM(raftfsm.FSMConfig{})
		cfg := raftgroup.Config{Dir: filepath.Join(s.data(), "raft"), Local: self, FSM: table}
		found, err := raftgroup.Recover(cfg, []raftgroup.Member{{ID: self, Voter: true}}, nil)
		check(t, err)

		var members []raftgroup.Member
		for _, n := range s.Nodes {
			members = append(members, raftgroup.Member{ID: n.ID, Voter: n.Voter})
		}
		sameSet(t, "Raft's members", found.Members, members)
		same(t, "cluster", fmt.Sprintf("%016x", table.ClusterID()), s.Status.ClusterID)
		same(t, "feature level", table.FeatureLevel(), s.Level)
		same(t, "generation", table.Generation(), s.Status.Generation)
		same(t, "CA", string(table.CACert()), s.read("n1/identity/ca.crt")+"\n")
		settings := table.Settings()
		same(t, "settings", admin.Settings{
			DuplicateLogin: settings.Duplicate.String(), OnePerClass: settings.OnePerClass, TargetVoters: settings.Voters,
		}, s.Status.Settings)
		s.sameNodes(table)
		s.sameRoutes(table)
		s.sameCredentials(table)
	})
}

func (s *sample) sameNodes(table *raftfsm.FSM) {
	var got, want []admin.Node
	for _, n := range table.Nodes() {
		got = append(got, admin.Node{
			Name: n.Name, ID: n.ID, State: n.State.String(), Incarnation: n.Incarnation, Version: n.Version, Addrs: n.Addrs,
			Voter: n.Role != raftfsm.RoleNonVoter,
		})
	}
	for _, n := range s.Nodes {
		n.Role, n.Leader, n.AppliedIndex, n.Clients = "", false, 0, 0 // these are not in the table
		want = append(want, n)
	}
	sameSet(s.t, "nodes", got, want)
}

func (s *sample) sameRoutes(table *raftfsm.FSM) {
	routes, _, err := table.Grab().Routes(raftfsm.RouteQuery{Limit: 100})
	check(s.t, err)
	var got []admin.RouteRow
	for _, r := range routes {
		got = append(got, admin.RouteRow{
			Client: r.Client.ID, Tenant: r.Client.Tenant, Node: table.NameOf(r.Node),
			Incarnation: r.Incarnation, Session: r.Session.String(), Epoch: r.Epoch,
		})
		found, _ := table.Lookup(r.Client)
		same(s.t, "look-up", found, r)
	}
	same(s.t, "number of routes", len(got), 3)
	sameSet(s.t, "routes", got, s.Routes)

	var holders []raftfsm.Holder
	if s.Level >= raftfsm.TopicFeatureLevel {
		holders = []raftfsm.Holder{{Node: s.Nodes[0].ID, Incarnation: s.Nodes[0].Incarnation}}
	}
	sameSet(s.t, "holders of the group", table.Holders(wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}, nil), holders)
}

func (s *sample) sameCredentials(table *raftfsm.FSM) {
	var tokens []admin.JoinTokenInfo
	for _, k := range table.Tokens() {
		tokens = append(tokens, admin.JoinTokenInfo{
			ID: k.ID, Expires: *moment(k.ExpiresUnix), Uses: k.Uses, Name: k.Name, NonVoter: k.Role == raftfsm.RoleNonVoter,
		})
	}
	sameSet(s.t, "join tokens", tokens, s.Tokens)

	var keys []admin.APIKeyInfo
	for _, k := range table.APIKeys() {
		key := admin.APIKeyInfo{ID: k.ID, Name: k.Name, Scopes: k.Scopes.Names(), Expires: moment(k.ExpiresUnix)}
		if k.OneTenant {
			key.Tenant = &k.Tenant
		}
		keys = append(keys, key)
	}
	sameSet(s.t, "API keys", keys, s.Keys)

	var bans []admin.Ban
	for _, b := range table.Bans() {
		bans = append(bans, admin.Ban{Client: b.Client.ID, Tenant: b.Client.Tenant, Ends: moment(b.EndsUnix), Reason: b.Reason})
	}
	sameSet(s.t, "bans", bans, s.Bans)
}

// moment returns nil for 0, which means never.
func moment(unix int64) *time.Time {
	if unix == 0 {
		return nil
	}
	return new(time.Unix(unix, 0).UTC())
}
