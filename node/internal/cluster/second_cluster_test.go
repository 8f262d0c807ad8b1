package cluster

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"imroute/node/datadir"
	"imroute/node/internal/cluster/discover"
	"imroute/raftfsm"
)

// The table is empty, as after a start without a majority.
func TestClusterIsCalledEmptyOnlyWithProof(t *testing.T) {
	s := &Self{cfg: Config{Dir: folder(t), Table: raftfsm.NewFSM(raftfsm.FSMConfig{})}, Peers: &Peers{}}
	s.lan.founded.Store(time.Now().Unix())
	expect := func(want string, others ...discover.Announcement) {
		t.Helper()
		if got := describeCluster(earliest(s.Summary(), 7, others), time.Now()); !strings.HasSuffix(got, want) {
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

// A disk image keeps the times of its files, so only the machine's name and address show that it is a copy.
func TestClusterFromAnImageIsAsOldAsTheMachine(t *testing.T) {
	here, _ := os.Hostname()
	founded := time.Now().Add(-time.Hour).Unix()
	for name, c := range map[string]struct {
		host, addr string
		others     []datadir.Member
		young      bool
	}{
		"a restart":                       {host: here, addr: "10.0.0.1:7900"},
		"a new container":                 {host: "other", addr: "10.0.0.1:7900"},
		"a node that leaves loopback":     {host: here, addr: "127.0.0.1:7900"},
		"an image":                        {host: "other", addr: "127.0.0.1:7900", young: true},
		"a member on another machine":     {host: "other", addr: "10.0.0.9:7900", others: []datadir.Member{{ID: 2, Name: "n2"}}},
		"a record without a machine name": {addr: "127.0.0.1:7900"},
	} {
		dir, table := folder(t), raftfsm.NewFSM(raftfsm.FSMConfig{})
		s := &Self{ID: dir.ID(), cfg: Config{Dir: dir, Mesh: "10.0.0.1:7900"}}
		err := dir.SetSecret(datadir.Founded, fmt.Appendf(nil, "%d\n%s\n", founded, c.host))
		if err == nil {
			err = dir.SetMembers(append(c.others, datadir.Member{ID: s.ID, Name: "n1", Mesh: c.addr}))
		}
		if err == nil {
			s.Peers, err = newPeers(dir, table)
		}
		if err == nil {
			err = s.loadFounded()
		}
		if got := s.lan.founded.Load(); err != nil || got < founded || (got > founded+1) != c.young {
			t.Errorf("%s: founded %d s later, %v", name, got-founded, err)
		}
	}
}

func TestFrozenSupersession(t *testing.T) {
	frozen, _ := os.ReadFile("../../../testdata/formats/9/superseded.json")
	want := supersession{Node: 2, By: rival{math.MaxUint64, "o1", "10.0.0.1:7900"}, Joins: true}
	var got supersession
	if err := json.Unmarshal(frozen, &got); err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
}
