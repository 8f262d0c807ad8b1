package raftgroup

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestReplaceLeader(t *testing.T) {
	for _, firstLags := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			h := newHub()
			nodes := cluster(t, h, func(c *Config) { c.Heartbeat, c.Election = 2*time.Second, 2*time.Second })
			former := leaderOf(t, nodes...)
			rest := others(nodes, former)
			replace := func(gone *node) {
				var all sync.WaitGroup
				for _, n := range rest {
					all.Go(func() { n.ReplaceLeader(t.Context(), gone.id) })
				}
				all.Wait()
				time.Sleep(candidateGap)
			}
			time.Sleep(time.Second)
			if replace(rest[0]); !former.IsLeader() {
				t.Fatal("the end of a follower has deposed the leader")
			}
			want := rest[0]
			if firstLags {
				want = rest[1]
				lagBehind(t, h, former, rest[0])
			}
			if err := former.Close(); err != nil {
				t.Fatal(err)
			}
			if replace(former); !want.IsLeader() {
				t.Fatalf("the first voter lags: %v; voter %d does not lead", firstLags, slices.Index(rest, want))
			}
			elected := want.Leadership()
			if replace(former); want.Leadership() != elected {
				t.Fatal("a late call has deposed the next leader")
			}
		})
	}
}

// lagBehind commits an entry that one follower does not get, and closes the leader.
func lagBehind(t *testing.T, h *hub, leader, follower *node) {
	address := follower.trans.local
	h.mu.Lock()
	way := h.layers[address]
	delete(h.layers, address)
	h.mu.Unlock()
	synctest.Wait()
	leader.trans.CloseStreams()
	mustPropose(t, leader, 1)
	_ = leader.Close() // the caller gets the same error
	h.mu.Lock()
	defer h.mu.Unlock()
	h.layers[address] = way
}
