package mqttclienttest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// traceOf traces a client. It returns a function that waits for steps in any order, each written as
// "event to reason".
func (c *cluster) traceOf(t *testing.T, id string) (await func(...string)) {
	ctx, cancel := context.WithCancel(patient(t))
	steps := make(chan string, 1000)
	go func() {
		defer close(steps)
		_ = c.admin.Trace(ctx, admin.TraceQuery{Client: wire.ClientID{ID: id}}, func(s admin.TraceStep) error { // ends with ctx
			steps <- strings.TrimSpace(s.Event + " " + s.To + " " + s.Reason)
			return nil
		})
	}()
	t.Cleanup(func() {
		cancel()
		for range steps {
		}
	})
	await = func(missing ...string) {
		t.Helper()
		for len(missing) > 0 {
			step, open := <-steps
			if !open {
				t.Fatalf("the trace of %s lacks %q", id, missing)
			}
			missing = slices.DeleteFunc(missing, func(s string) bool { return s == step })
		}
	}
	await(admin.TraceBegan)
	return await
}

func TestOperatorsSeePersistentSessions(t *testing.T) {
	c := start(t, 2, nil)
	lamp := c.device(t, 1, persistent("lamp"))
	for _, filter := range []string{"light/#", "$u/lamp", "$presence/switch"} {
		lamp.Subscribe(filter, 1)
	}
	lamp.Receive() // the state of the switch
	route := must(c.admin.Route(patient(t), wire.ClientID{ID: "lamp"}, admin.Linearizable, false))(t)
	expect(t, "subscriptions", strings.Join(route.Subscriptions, " "), "$presence/switch $u/lamp light/#")

	sender := c.device(t, 0, hello("button"))
	ofLamp, ofSender := c.traceOf(t, "lamp"), c.traceOf(t, "button")
	sender.Publish("light/on", "1", 1)
	lamp.Take("light/on", "1")
	ofLamp("queued light/on", "written light/on", "acknowledged light/on")
	sender.Publish("$u/lamp", "2", 1)
	lamp.Take("$u/lamp", "2")
	ofLamp("queued lamp", "written lamp", "acknowledged lamp")
	publishReason(sender, "dark")
	ofSender("told light/on stored", "acknowledged light/on", "told dark offline")
}
