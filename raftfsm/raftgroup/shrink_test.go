package raftgroup

import (
	"testing"

	"imroute/testdata/kit/wait"
)

func TestShrinkKeepsWhatAFollowerLacks(t *testing.T) {
	nodes := cluster(t, newHub(), inSegments)
	lead := leaderOf(t, nodes...)
	fill := func() {
		for range 40 {
			if _, _, err := lead.Propose(within(t), append(num(1), make([]byte, 2<<10)...)); err != nil {
				t.Fatal(err)
			}
		}
	}
	fill()
	wait.Until(t, "the followers have everything", func() bool { return lead.neededEntries() == 1 })
	if err := lead.Shrink(within(t)); err != nil {
		t.Fatal(err)
	}
	had := lead.LastIndex()
	if first, _ := lead.disk.FirstIndex(); first != had {
		t.Fatalf("the log has the entries %d to %d, want only the last", first, had)
	}

	_ = others(nodes, lead)[0].Close() // without Config.Await it counts as reachable
	fill()
	if err := lead.Shrink(within(t)); err != nil {
		t.Fatal(err)
	}
	if first, _ := lead.disk.FirstIndex(); first != had {
		t.Errorf("the log begins at %d, and a follower has only %d", first, had)
	}
}
