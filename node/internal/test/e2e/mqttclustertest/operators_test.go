package mqttclustertest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

func (c *cluster) lookingAtAClient(t *testing.T) {
	ctx, id := t.Context(), wire.ClientID{ID: "lamp"}
	want := []string{"$share/g/lamp/#", "lamp/+", "lamp/set"}
	lamp := c.persistent(t, 1, id.ID)
	for _, f := range want {
		lamp.Subscribe(f, 1)
	}
	r, err := c.api.Route(ctx, id, admin.Linearizable, false)
	if err != nil || r.Node != "n2" || r.Transport != "mqtt" || !slices.Equal(r.Subscriptions, want) || r.Stored == nil {
		t.Errorf("%+v, %v", r, err)
	}
	if p, err := c.api.Presence(ctx, id); err != nil || !p.Online {
		t.Errorf("%+v, %v", p, err)
	}
	var rows []string
	for q := (admin.GroupQuery{Limit: 1}); ; {
		page, err := c.api.Filters(ctx, q)
		check(t, err)
		for _, f := range page.Filters { // the last page is empty if an earlier test's filter has just ended
			if strings.Contains(f.Filter, "lamp") {
				rows = append(rows, fmt.Sprint(f.Filter, " ", f.Nodes, f.Subscribers, f.Persistent))
			}
		}
		if q.Cursor = page.Next; q.Cursor == "" {
			break
		}
	}
	if !slices.Equal(rows, []string{"$share/g/lamp/# [n2] 1 true", "lamp/+ [n2] 1 false"}) {
		t.Errorf("filters: %q", rows)
	}
	to, err := c.api.Assign(ctx, id, "mqtt")
	if err != nil || to.URL != "mqtt://"+c.nodes[to.Node[1]-'1'].MQTTAddr() {
		t.Errorf("%+v, %v", to, err)
	}
	metrics := c.metrics(t)
	for _, name := range []string{`imroute_transport_sessions{transport="mqtt"}`, "imroute_mqtt_stored_sessions"} {
		if !slices.ContainsFunc(metrics, func(line string) bool { return strings.HasPrefix(line, name) && line != name+" 0" }) {
			t.Errorf("no node reports %s", name)
		}
	}

	lamp.Disconnect()
	c.device(t, 0, "switch").Publish("lamp/a/b", "on", 1)
	r, err = c.api.Route(ctx, id, admin.Linearizable, false)
	if err != nil || r.Stored == nil || r.Stored.Queued != 1 || r.Stored.Subscriptions != 3 {
		t.Errorf("while it is away: %+v, %v", r.Stored, err)
	}
}

// metrics returns the lines of all nodes.
func (c *cluster) metrics(t *testing.T) (lines []string) {
	defer http.DefaultClient.CloseIdleConnections()
	for _, n := range c.nodes {
		resp, err := http.Get("http://" + n.Addrs().Admin + "/metrics")
		check(t, err)
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		check(t, err)
		lines = append(lines, strings.Split(string(body), "\n")...)
	}
	return lines
}

func (c *cluster) trace(t *testing.T) {
	// The topics differ, because a node still gets messages for a moment after its last subscriber has left.
	for i, filter := range []string{"traced0/+", "$share/g/traced1/+"} {
		topic := fmt.Sprintf("traced%d/a", i)
		reader, writer := fmt.Sprint("trace-reader", i), fmt.Sprint("trace-writer", i)
		from, to := c.device(t, 0, writer), c.device(t, 1, reader, filter)
		ofWriter, ofReader := c.follow(t, writer), c.follow(t, reader)
		from.Publish(topic, "hello", 1)
		to.Take(topic, "hello")
		ofWriter("n1 received", "n1 sent", "n2 queued", "n2 written", "n1 told")
		ofReader("n2 queued", "n2 written")
		to.Disconnect()
	}
}

// follow traces a client. The result waits until the trace has shown some steps.
func (c *cluster) follow(t *testing.T, id string) (shows func(steps ...string)) {
	var mu sync.Mutex
	var seen []string
	var tracing sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	tracing.Go(func() {
		_ = c.api.Trace(ctx, admin.TraceQuery{Client: wire.ClientID{ID: id}}, func(s admin.TraceStep) error {
			mu.Lock()
			defer mu.Unlock()
			seen = append(seen, s.Node+" "+s.Event, s.Event)
			return nil
		})
	})
	t.Cleanup(func() {
		cancel()
		tracing.Wait()
		t.Logf("trace of %s: %q", id, seen)
	})
	shows = func(steps ...string) {
		t.Helper()
		for _, step := range steps {
			wait.Until(t, step+" in the trace of "+id, func() bool {
				mu.Lock()
				defer mu.Unlock()
				return slices.Contains(seen, step)
			})
		}
	}
	shows(admin.TraceBegan)
	return shows
}

func (c *cluster) kickAndBan(t *testing.T) {
	id := wire.ClientID{ID: "rogue"}
	d := c.device(t, 2, id.ID)
	_, err := c.api.Kick(t.Context(), id, "")
	check(t, err)
	d.ExpectClose(packet.AdministrativeAction)
	d = c.device(t, 1, id.ID)
	_, err = c.api.Ban(t.Context(), id, 0, "")
	check(t, err)
	d.ExpectClose(packet.AdministrativeAction)
	ack := mqtttest.Dial(t, c.nodes[2].MQTTAddr(), packet.V5).Login(packet.Connect{Version: packet.V5, ClientID: id.ID})
	if ack.Reason != packet.Banned {
		t.Error(ack.Reason)
	}
}

func (c *cluster) rebalance(t *testing.T) {
	const crowd = 12
	for i := range crowd {
		c.device(t, 0, fmt.Sprint("crowd", i))
	}
	wait.Until(t, "clients to be sent away", func() bool {
		_, err := c.api.Rebalance(t.Context(), 100)
		check(t, err)
		page, err := c.api.Routes(t.Context(), admin.RouteListQuery{Prefix: "crowd"})
		check(t, err)
		return len(page.Routes) < crowd
	})
}

func (c *cluster) drain(t *testing.T) {
	d := c.device(t, 2, "drained")
	_, err := c.api.Drain(t.Context(), "n3", false)
	check(t, err)
	bye := d.Expect(packet.DISCONNECT).(*packet.Disconnect)
	if bye.Reason != packet.UseAnotherServer || !slices.Contains(strings.Fields(bye.ServerReference), c.nodes[0].MQTTAddr()) {
		t.Errorf("%+v", bye)
	}
}
