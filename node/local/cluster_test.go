package local

import (
	"context"
	"errors"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
)

func mustHold(t *testing.T, n *node.Node, id string, h node.Handler) *node.Held {
	t.Helper()
	held, err := n.Hold(t.Context(), id, h)
	if err != nil {
		t.Fatal(err)
	}
	return held
}

func TestClusterSurvivesACrashAndACut(t *testing.T) {
	began := time.Now()
	lap := func(what string) {
		t.Logf("%s: %v", what, time.Since(began).Round(time.Millisecond))
		began = time.Now()
	}
	t.Cleanup(func() { lap("cleanup") })
	c := StartCluster(t)
	lap("start")

	first := mustHold(t, c.Nodes[0], "room", node.Handler{Finish: func(context.Context) { t.Error("Finish follows a crash") }})
	c.Crash(c.Nodes[0])
	lap("crash")
	if first.Context().Err() == nil || !errors.Is(c.Nodes[0].Err(), ErrCrashed) {
		t.Errorf("the id: %v; the node: %v", first.Context().Err(), c.Nodes[0].Err())
	}
	second := mustHold(t, c.Nodes[1], "room", node.Handler{})
	lap("takeover")
	c.Restart(c.Nodes[0])
	lap("restart")

	c.CutOff(c.Nodes[1])
	third := mustHold(t, c.Nodes[0], "room", node.Handler{Message: func(node.Message) {}})
	lap("takeover after a cut")
	if why := context.Cause(second.Context()); !errors.Is(why, node.ErrLeaseLost) {
		t.Errorf("the former holder: %v", why)
	}
	c.Heal(c.Nodes[1])
	if _, err := c.Nodes[1].Send(t.Context(), "room", nil, client.WithTimeout(time.Minute)); err != nil {
		t.Error(err)
	}
	lap("heal")
	if _, err := Join(t, c.Nodes[2]).Send(t.Context(), "room", nil); err != nil {
		t.Errorf("%v; the holder: %v", err, context.Cause(third.Context()))
	}
	lap("guest")
}
