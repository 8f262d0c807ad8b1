package api

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

func TestElecting(t *testing.T) {
	lease := ownership.NewLease(4*time.Second, 250*time.Millisecond)
	o := New(Config{
		Table: raftfsm.NewFSM(raftfsm.FSMConfig{}), Lease: lease,
		Timings: cluster.DefaultTimings(),
	})
	if o.electing() {
		t.Error("without ever having heard of a quorum")
	}
	for age, want := range map[time.Duration]bool{0: true, 2 * time.Second: true, 4 * time.Second: false, time.Hour: false} {
		lease.Drop()
		lease.Extend(lease.Until(clock.Now()-age, 0))
		if got := o.electing(); got != want {
			t.Errorf("%v after the last renewal: %v, want %v", age, got, want)
		}
	}
}

// TestStoreHealth: each problem of the stored conversations is named with its node.
func TestStoreHealth(t *testing.T) {
	node := func(id wire.NodeID, st coordinator.Status) coordinator.Copy {
		return coordinator.Copy{Node: raftfsm.Node{ID: id, Name: fmt.Sprintf("n%d", uint64(id)), State: raftfsm.Up}, Status: st}
	}
	good, silent := node(1, coordinator.Status{Copy: true, Writes: true, Bytes: 4 << 20}), node(2, coordinator.Status{})
	silent.Err = errors.New("no answer")
	receiver := func(t store.Transfer) coordinator.Copy {
		return node(2, coordinator.Status{Copy: true, Lag: 7, Behind: time.Minute, Transfer: t})
	}
	for want, copies := range map[string][]coordinator.Copy{
		"":                               nil,
		" ":                              {good, node(4, coordinator.Status{}), silent},
		"no majority of the copies":      {node(1, coordinator.Status{Copy: true})},
		"node n2 has no room":            {good, node(2, coordinator.Status{Copy: true, Full: true})},
		"node n3 has no copy":            {good, node(3, coordinator.Status{})},
		"n2 has lacked 7 changes for 1m": {good, node(2, coordinator.Status{Copy: true, Lag: 7, Behind: time.Minute})},

		"n2 is receiving a whole copy of the stored conversations: 25%, 2 of 8 MiB": {good, receiver(store.Transfer{Received: 2 << 20, Size: 8 << 20})},
		"50%, 2 of 4 MiB":           {good, receiver(store.Transfer{Received: 2 << 20})},
		"lacks 3 MiB of disk space": {good, receiver(store.Transfer{Size: 8 << 20, ShortBy: 5 << 19})},
	} {
		f := &findings{health: admin.HealthOK}
		checkStore(f, &survey{copies: copies, voters: []wire.NodeID{1, 2, 3}})
		got := strings.Join(f.problems, "; ")
		if !strings.Contains(got, strings.TrimSpace(want)) || (strings.TrimSpace(want) == "") != (got == "") || len(f.problems) > 1 {
			t.Errorf("%q, want %q", got, want)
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
