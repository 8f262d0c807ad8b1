package api

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
)

func TestElecting(t *testing.T) {
	lease := ownership.NewLease(4*time.Second, 250*time.Millisecond)
	s := New(Config{
		Table: raftfsm.NewFSM(raftfsm.FSMConfig{}), Lease: lease,
		Timings: cluster.DefaultTimings(),
	})
	if s.electing() {
		t.Error("without ever having heard of a quorum")
	}
	for age, want := range map[time.Duration]bool{0: true, 2 * time.Second: true, 4 * time.Second: false, time.Hour: false} {
		lease.Drop()
		lease.Extend(lease.Until(clock.Now()-age, 0))
		if got := s.electing(); got != want {
			t.Errorf("%v after the last renewal: %v, want %v", age, got, want)
		}
	}
}

func TestStrandedOnLoopback(t *testing.T) {
	at := func(addr string) raftfsm.Node { return raftfsm.Node{Addrs: wire.Addrs{Mesh: addr}} }
	local := at("127.0.0.1:7900")
	for other, want := range map[string]bool{"b:7900": true, "localhost:7910": false, "": false} {
		all := []raftfsm.Node{local, at(other)}
		if strandedOnLoopback(local, all) != want || strandedOnLoopback(at(other), all) {
			t.Errorf("wrong beside a node at %q", other)
		}
	}
}
