package cluster

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/mesh/lane"
	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func openMesh(t *testing.T, peers *Peers) *mesh.Mesh {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, err := identity.NewCA(7)
	check(err)
	key := identity.NewKey()
	cert, err := ca.IssueNode(peers.self, key.Public(), time.Hour)
	check(err)
	id, err := identity.Load(cert, identity.KeyPEM(key), ca.CertPEM(), identity.NoKeys)
	check(err)
	var noMessages struct{ lane.Handler }
	m, err := mesh.New(mesh.Config{Bind: "127.0.0.1:0", Identity: id, Directory: peers, Membership: loneMember{}, Logger: slog.New(slog.DiscardHandler)})
	check(err)
	m.HandleLanes(noMessages)
	check(m.Open())
	t.Cleanup(func() { m.Close() })
	return m
}

// A new node replays the log, and contacts a former member while its table has that one.
func TestMemberThatComesAndGoesUnseenIsForgotten(t *testing.T) {
	e := entries{t: t, fsm: newTable(t)}
	peers, err := newPeers(folder(t), e.fsm)
	if err != nil {
		t.Fatal(err)
	}
	m := &Member{self: &Self{Peers: peers}, Table: e.fsm, Mesh: openMesh(t, peers)}
	const stays, goes wire.NodeID = 2, 3
	e.apply(&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 7})
	e.apply(&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: stays, Name: "n2"})
	e.apply(&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: goes, Name: "n3"})
	m.Mesh.Connect(goes)
	peers.Found(goes, "127.0.0.1:0")
	e.apply(&raftfsm.Command{Kind: raftfsm.KindNodeRemove, Node: goes})

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	m.connectPeers(ended) // one round
	if got := m.Mesh.Peers(); len(got) != 1 || got[0].ID != stays {
		t.Errorf("the mesh has %+v", got)
	}
	if addr, _ := peers.Addr(goes); addr != "" {
		t.Errorf("the former member is still at %s", addr)
	}
}

// loneMember never reaches a peer.
type loneMember struct{ mesh.Membership }

func (loneMember) Standing(wire.NodeID) mesh.Standing { return mesh.Standing{} }
