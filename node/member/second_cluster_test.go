package member

import (
	"strings"
	"testing"
	"time"

	"imroute/node/datadir"
	"imroute/node/discover"
	"imroute/raftfsm"
)

// The table is empty, as after a start without a majority.
func TestClusterIsCalledEmptyOnlyWithProof(t *testing.T) {
	s := &Self{cfg: Config{Dir: folder(t), Table: raftfsm.NewFSM(raftfsm.FSMConfig{})}, Peers: &Peers{}, lan: lan{founded: 1}}
	expect := func(want string, others ...discover.Announcement) {
		t.Helper()
		if got := describeCluster(earliest(s.summary(), 7, others), time.Now()); !strings.HasSuffix(got, want) {
			t.Errorf("the cluster %s, want %q", got, want)
		}
	}
	expect("and perhaps stored data")
	s.leased.Store(true)
	expect("and no stored data")
	expect("and stored data", discover.Announcement{Cluster: 7, Summary: discover.Summary{Founded: 1, Stores: true}})
	s.leased.Store(false)
	if err := s.cfg.Dir.SetSecret(datadir.History, []byte("yes")); err != nil {
		t.Fatal(err)
	}
	expect("and stored data")
}
