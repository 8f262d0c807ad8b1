package raftgroup

import (
	"testing"

	"imroute/mesh/wire"
)

func TestFounderStandsAtOnce(t *testing.T) {
	h := newHub()
	var last *node
	for id := wire.NodeID(1); id <= 3; id++ {
		last = open(t, h, id, t.TempDir(), func(c *Config) { c.Heartbeat, c.Election = 2*patience, 2*patience })
		if err := last.Bootstrap(1, 2, 3); err != nil {
			t.Fatal(err)
		}
	}
	waitLeads(t, last)
	if got := last.raft.ReloadableConfig().HeartbeatTimeout; got != 2*patience {
		t.Errorf("the time-out has changed by %v", got-2*patience)
	}
}
