package raftgroup

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// absence is a Config.Await for members that the test marks as unreachable.
type absence struct {
	mu      sync.Mutex
	away    map[wire.NodeID]chan struct{} // closed when the member returns
	waiting map[wire.NodeID]int
}

func (a *absence) await(ctx context.Context, id wire.NodeID) error {
	a.mu.Lock()
	back := a.away[id]
	if back == nil {
		a.mu.Unlock()
		return nil
	}
	a.waiting[id]++
	a.mu.Unlock()
	defer func() {
		a.mu.Lock()
		a.waiting[id]--
		a.mu.Unlock()
	}()
	select {
	case <-back:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (a *absence) leave(id wire.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.away[id] = make(chan struct{})
}

func (a *absence) comeBack(id wire.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	close(a.away[id])
	delete(a.away, id)
}

func (a *absence) count(id wire.NodeID) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.waiting[id]
}

// After a long absence, a member gets the missing entries at once. Raft alone would wait longer
// and longer between two attempts. An unreachable member cannot become the leader. A leader
// stops waiting for members when its leadership ends.
func TestReplicationFollowsReconnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHub()
		a := &absence{away: map[wire.NodeID]chan struct{}{}, waiting: map[wire.NodeID]int{}}
		nodes := cluster(t, h, func(c *Config) { c.Await = a.await })
		lead := leaderOf(t, nodes...)
		gone := others(nodes, lead)[0]
		a.leave(gone.id)
		if err := gone.Close(); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "replication and heartbeats wait for the member", func() bool { return a.count(gone.id) == 2 })
		if err := lead.TransferLeadership(within(t), gone.id); !errors.Is(err, ErrNoTarget) {
			t.Errorf("leadership was to go to a member that is away: %v", err)
		}
		mustPropose(t, lead, 1)
		_, index := mustPropose(t, lead, 2)

		back := open(t, h, gone.id, gone.cfg.Dir, func(c *Config) { c.Await = a.await })
		began := time.Now()
		a.comeBack(gone.id)
		wait.Until(t, "the member has what it missed", func() bool { return back.CommitIndex() >= index })
		if took := time.Since(began); took > 20*time.Second {
			t.Errorf("that took %v", took)
		}

		a.leave(gone.id)
		if err := back.Close(); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "they wait again", func() bool { return a.count(gone.id) == 2 })
		if err := lead.TransferLeadership(within(t), others(others(nodes, lead), gone)[0].id); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "only the new leader waits", func() bool { return a.count(gone.id) == 2 && !lead.IsLeader() })
	})
}

// The wait for a member ends when the store closes. For an invalid node id, the wait ends at
// once.
func TestReachEnds(t *testing.T) {
	a := &absence{away: map[wire.NodeID]chan struct{}{}, waiting: map[wire.NodeID]int{}}
	n := single(t, t.TempDir(), func(c *Config) { c.Await = a.await })
	n.reach("nobody", 1)
	a.leave(9)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.reach(raft.ServerAddress(wire.NodeID(9).String()), n.Term())
	}()
	wait.Until(t, "it waits", func() bool { return a.count(9) == 1 })
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	<-ended
}

// Transfers to a member that is silent fail, and leave nothing behind. With Raft's own transfer,
// the second one would block every later write.
func TestTransferToSilentMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &absence{away: map[wire.NodeID]chan struct{}{}, waiting: map[wire.NodeID]int{}}
		nodes := cluster(t, newHub(), func(c *Config) {
			c.Await = func(ctx context.Context, id wire.NodeID) error {
				// The leader has not noticed that requests hang.
				if ctx == past && a.count(id) == 2 {
					return nil
				}
				return a.await(ctx, id)
			}
		})
		lead := leaderOf(t, nodes...)
		silent, third := others(nodes, lead)[0], others(nodes, lead)[1]
		a.leave(silent.id)
		if err := silent.Close(); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "requests to the member hang", func() bool { return a.count(silent.id) == 2 })
		mustPropose(t, lead, 1)
		for range 2 {
			if err := lead.TransferLeadership(within(t), silent.id); err == nil || errors.Is(err, ErrNoTarget) {
				t.Fatalf("transfer to the silent member: %v", err)
			}
		}
		mustPropose(t, lead, 1)
		if err := lead.TransferLeadership(within(t), 0); err != nil {
			t.Fatal(err)
		}
		waitLeads(t, third)
	})
}
