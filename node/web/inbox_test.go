package web_test

import (
	"fmt"
	"testing"

	"imroute/node/nodetest"
)

// TestInbox runs testdata/inbox.mjs against three nodes, and kills the node of the first tab.
func TestInbox(t *testing.T) {
	needsNode(t)
	c := nodetest.Start(t, nodetest.Options{Timings: nodetest.CalmTimings()})
	s := startScript(t, "inbox.mjs", fmt.Sprint(c.Seed), c.Nodes[1].AdminAddr, c.Nodes[0].ClientWS, c.Nodes[1].ClientWS, c.Nodes[2].ClientWS)
	if got := s.ask(nil); got != "kill" {
		t.Fatal(got)
	}
	c.Nodes[0].Kill(t)
	if got := s.ask("killed"); got != "ok" {
		t.Fatal(got)
	}
}

// TestInboxRaces runs testdata/races.mjs, in which the test plays the node.
func TestInboxRaces(t *testing.T) {
	needsNode(t)
	if got := startScript(t, "races.mjs").ask(nil); got != "ok" {
		t.Fatal(got)
	}
}
