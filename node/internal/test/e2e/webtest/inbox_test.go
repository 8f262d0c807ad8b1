package webtest_test

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/tier"
)

// TestInbox runs testdata/inbox.mjs against three nodes, and kills the node of the first tab.
func TestInbox(t *testing.T) {
	needsNode(t)
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings()})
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

// TestInboxOffline checks kept and saved views against a played node, and opens the frozen storage.
func TestInboxOffline(t *testing.T) { runNodeTests(t, "testdata/offline_test.mjs") }

// TestViewsOfTabs lets tabs save their views at the same moment.
func TestViewsOfTabs(t *testing.T) { runNodeTests(t, "testdata/tabs_test.mjs") }

func runNodeTests(t *testing.T, file string) {
	needsNode(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "node", "--no-warnings", file)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// TestListLimit asks a node itself, because the SDKs refuse such a limit first.
func TestListLimit(t *testing.T) {
	tier.Long(t, "starts a node")
	c := faults.Start(t, faults.Options{Nodes: 1, Timings: faults.DefaultTimings()})
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, "ws://"+c.Nodes[0].ClientWS+"/v1/ws", &websocket.DialOptions{Subprotocols: []string{"imroute.v1.json"}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	for _, step := range []struct{ frame, want string }{
		{`{"type":"login","client":"ann","instance":"1","attempt":"1","version":1}`, "welcome"},
		{`{"type":"list","id":"1","limit":101}`, "at most 100 conversations"},
		{`{"type":"list","id":"2","limit":4000000000}`, "at most 100 conversations"},
		{`{"type":"list","id":"3","limit":100}`, `"reason":"ok"`},
	} {
		if err := conn.Write(ctx, websocket.MessageText, []byte(step.frame)); err != nil {
			t.Fatal(err)
		}
		if _, got, err := conn.Read(ctx); err != nil || !strings.Contains(string(got), step.want) {
			t.Fatalf("%s: got %s, %v; want %s", step.frame, got, err, step.want)
		}
	}
}
