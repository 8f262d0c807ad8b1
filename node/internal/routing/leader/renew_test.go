package leader

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// loneLayer is the network of a member without peers.
type loneLayer struct{ net.Listener }

func (loneLayer) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, errors.New("no peers")
}

// unprovenLeader returns node 1, which leads in Raft, but whose proofs all fail. It has applied the commands.
func unprovenLeader(t *testing.T, commands ...*raftfsm.Command) *Leader {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	log, fatal := slog.New(slog.DiscardHandler), func(err error) { t.Error(err) }
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	must(err)
	table := raftfsm.NewFSM(raftfsm.FSMConfig{Logger: log, Fatal: fatal})
	s, err := raftgroup.Open(raftgroup.Config{
		Dir: t.TempDir(), Local: 1, FSM: table, Layer: loneLayer{listener}, Fatal: fatal, Heartbeat: 50 * time.Millisecond,
	})
	must(err)
	t.Cleanup(func() { must(s.Close()) })
	must(s.Bootstrap())
	var seen raftgroup.Leadership
	for !seen.Leading {
		seen, err = s.WaitLeadership(ctx, seen)
		must(err)
	}

	l := New(t.Context(), Config{Self: 1, Store: s, Table: table, Log: log, Lease: time.Second})
	l.confirm = quorum.NewConfirmer(t.Context(), quorum.ConfirmConfig{Group: withoutVoters{l}})
	t.Cleanup(l.Wait)
	for _, cmd := range commands {
		result, err := l.apply(ctx, cmd)
		must(errors.Join(err, result.Err()))
	}
	l.present.Store(&tenure{term: seen.Term, grants: NewGrants(l.cfg.Lease, 0)})
	return l
}

// A node gets no lease without a proof of the term, but its request shows that it is alive.
func TestUnprovenRenewalDelaysExpiry(t *testing.T) {
	l := unprovenLeader(t,
		&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 7},
		&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: 2, Name: "asking"},
		&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: 3, Name: "silent"},
		&raftfsm.Command{Kind: raftfsm.KindNodeUp, Node: 2, Boot: 1},
		&raftfsm.Command{Kind: raftfsm.KindNodeUp, Node: 3, Boot: 1},
	)
	grants, members := l.present.Load().grants, l.cfg.Table.Nodes()
	now := l.awake.read(clock.Now())
	grants.Observe(now-l.cfg.Lease, members)

	incarnation, _ := l.cfg.Table.Incarnation(2)
	reply, err := l.HandleRenew(t.Context(), 2, &wire.RenewRequest{Incarnation: incarnation})
	if err != nil || reply.Code != wire.Unavailable || reply.LeaseMS != 0 {
		t.Fatalf("got %+v, %v; want no lease", reply, err)
	}
	if dead := grants.Expired(now+l.cfg.Lease, members); len(dead) != 1 || dead[0].Name != "silent" {
		t.Errorf("expired: %+v; want only the silent node", dead)
	}
}

// A clone may have seen its node down a moment before the original came up again.
func TestNodeUpFromElsewhereWaitsForTheLease(t *testing.T) {
	up := func(boot wire.Boot, addr string) *raftfsm.Command {
		return &raftfsm.Command{Kind: raftfsm.KindNodeUp, Node: 2, Boot: boot, Addrs: wire.Addrs{Mesh: addr}}
	}
	l := unprovenLeader(t,
		&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 7},
		&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: 1, Name: "leader"},
		&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: 2, Name: "cloned"},
		up(1, "original:1"),
	)
	for _, boot := range []wire.Boot{1, 2} {
		b, _ := raftfsm.Encode(up(boot, "clone:1"))
		reply, err := l.HandlePropose(t.Context(), 2, &wire.ProposeRequest{Command: b})
		if row, _ := l.cfg.Table.Node(2); err != nil || reply.Code != wire.NotReady || row.Incarnation != 1 {
			t.Errorf("boot %d: %+v, %v; the incarnation is %d", boot, reply, err, row.Incarnation)
		}
	}
}

type withoutVoters struct{ *Leader }

func (withoutVoters) Voters() ([]wire.NodeID, error) { return nil, errors.New("no voters") }
