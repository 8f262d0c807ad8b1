package webtest_test

import (
	"fmt"
	"testing"

	"imroute/node/internal/test/faults"
)

// TestRevisions runs testdata/revisions.mjs against three nodes, and kills the node of a streaming bot.
func TestRevisions(t *testing.T) {
	needsNode(t)
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings()})
	s := startScript(t, "revisions.mjs", fmt.Sprint(c.Seed), c.Nodes[0].ClientWS, c.Nodes[1].ClientWS, c.Nodes[2].ClientWS)
	if got := s.ask(nil); got != "kill" {
		t.Fatal(got)
	}
	c.Nodes[0].Kill(t)
	if got := s.ask("killed"); got != "ok" {
		t.Fatal(got)
	}
}

// TestRooms runs testdata/rooms.mjs.
func TestRooms(t *testing.T) {
	needsNode(t)
	c := startAlone(t, "--last-seen")
	if got := startScript(t, "rooms.mjs", c.Nodes[0].AdminAddr, c.Nodes[0].ClientWS).ask(nil); got != "ok" {
		t.Fatal(got)
	}
}
