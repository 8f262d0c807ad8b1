package leader

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

func TestNameOfJoiner(t *testing.T) {
	l := &Leader{cfg: Config{Table: raftfsm.NewFSM(raftfsm.FSMConfig{})}, joiners: map[string]joiner{}}
	for _, step := range []struct {
		what string
		do   func() error
		ok   bool
	}{
		{"first", func() error { return l.reserveName("z", 1) }, true},
		{"another node", func() error { return l.reserveName("z", 2) }, false},
		{"the first again", func() error { return l.reserveName("z", 1) }, true},
		{"after the other gave up", func() error { l.releaseName("z", 2); return l.reserveName("z", 2) }, false},
		{"after the first gave up", func() error { l.releaseName("z", 1); return l.reserveName("z", 2) }, true},
		{"after a long time", func() error {
			l.joiners["z"] = joiner{2, clock.Now() - time.Second}
			return l.reserveName("z", 3)
		}, true},
	} {
		if err := step.do(); (err == nil) != step.ok {
			t.Errorf("%s: %v", step.what, err)
		}
	}
}

func TestPairIsMajority(t *testing.T) {
	for _, c := range []struct {
		voters []wire.NodeID
		want   bool
	}{
		{[]wire.NodeID{1, 2}, true},
		{[]wire.NodeID{1, 2, 3}, true},
		{[]wire.NodeID{1, 3, 4}, false},
		{[]wire.NodeID{2, 3, 4}, false},
		{[]wire.NodeID{1, 2, 3, 4}, false},
		{[]wire.NodeID{1, 2, 3, 4, 5}, false},
	} {
		if pairIsMajority(1, 2, c.voters) != c.want || pairIsMajority(1, 1, c.voters) {
			t.Errorf("voters %v: want %v for nodes 1 and 2, and false for node 1 alone", c.voters, c.want)
		}
	}
}
