package node

import (
	"testing"

	"github.com/hashicorp/raft"

	"imroute/raftfsm"
)

// A copy of an older release would ignore the number, and so delete a session that the writer keeps.
func TestDiscardByNumberWaitsForItsLevel(t *testing.T) {
	for level, want := range map[uint32]bool{raftfsm.MembershipFeatureLevel - 1: false, raftfsm.MembershipFeatureLevel: true} {
		found, err := raftfsm.Encode(&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 1, Level: level})
		if err != nil {
			t.Fatal(err)
		}
		n := &Node{fsm: raftfsm.NewFSM(raftfsm.FSMConfig{})}
		n.fsm.Apply(&raft.Log{Index: 1, Term: 1, Data: found})
		if got := (storedCluster{n: n}).DiscardsByNumber(); got != want || n.fsm.FeatureLevel() != level {
			t.Errorf("at level %d, DiscardsByNumber is %v; want %v at level %d", n.fsm.FeatureLevel(), got, want, level)
		}
	}
}
