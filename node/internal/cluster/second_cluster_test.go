package cluster

import (
	"encoding/json"
	"math"
	"os"
	"testing"

	"imroute/node/internal/cluster/discover"
	"imroute/raftfsm"
)

func TestWhichClusterGivesWay(t *testing.T) {
	type versions = raftfsm.Versions
	has := func(cluster uint64, clients int, table, store versions) discover.Announcement {
		return discover.Announcement{Cluster: cluster, Summary: discover.Summary{Compares: true, Clients: clients, Table: table, Store: store}}
	}
	unknown, probed := raftfsm.UnknownVersions(), discover.Announcement{Cluster: 1}
	for name, c := range map[string]struct {
		a, b     discover.Announcement
		givesWay bool // a to b; b never does
	}{
		"empty, with clients":        {has(1, 9, nil, nil), has(2, 0, versions{5}, nil), true},
		"empty, to a probed one":     {has(2, 9, nil, nil), probed, true},
		"data, to a probed one":      {has(1, 0, versions{5}, nil), probed, false},
		"both empty, fewer clients":  {has(2, 1, nil, nil), has(1, 2, nil, nil), true},
		"both empty, a tie":          {has(1, 0, nil, nil), has(2, 0, nil, nil), true},
		"an old folder":              {has(1, 9, versions{5}, versions{7}), has(1, 0, versions{5}, versions{8, 7}), true},
		"each has changed one log":   {has(1, 0, versions{6, 5}, versions{7}), has(1, 0, versions{5}, versions{8, 7}), false},
		"both have changed":          {has(1, 0, nil, versions{9, 7}), has(1, 1, nil, versions{8, 7}), false},
		"equal, but other clusters":  {has(1, 0, versions{5}, nil), has(2, 1, versions{5}, nil), false},
		"two stores without records": {has(1, 0, nil, unknown), has(1, 1, nil, unknown), false},
	} {
		if ab, ba := givesWay(c.a, c.b), givesWay(c.b, c.a); ab != c.givesWay || ba {
			t.Errorf("%s: a gives way: %t, b: %t", name, ab, ba)
		}
	}
}

// An empty cluster would give way to its own member.
func TestNodeThatJoinsDuringAProbeIsNoCopy(t *testing.T) {
	e := entries{t: t, fsm: newTable(t)}
	e.apply(&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 7})
	s := &Self{cfg: Config{Table: e.fsm}}
	s.probed.Store(&[]discover.Announcement{{Node: 2, Summary: discover.Summary{Serving: true}}})
	if len(s.rivals()) != 1 {
		t.Fatal("an unknown node is no rival")
	}
	for _, cmd := range []*raftfsm.Command{{Kind: raftfsm.KindNodeJoin, Node: 2, Name: "n2"}, {Kind: raftfsm.KindNodeRemove, Node: 2}} {
		if e.apply(cmd); len(s.rivals()) != 0 {
			t.Errorf("the node is a rival after %v", cmd.Kind)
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
