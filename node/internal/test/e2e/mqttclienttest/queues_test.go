package mqttclienttest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

func TestFullQueueIsVisible(t *testing.T) {
	c := start(t, 2, func(cfg *node.Config) { cfg.MQTTOptions.QueueBytes = 1 })
	away := c.device(t, 1, persistent("away"))
	away.Subscribe("t", 2)
	away.Disconnect()
	source := c.device(t, 0, persistent("source"))
	source.Publish("t", "first", 1) // an empty queue takes any message
	traced := c.traceOfDrops(t, "away")

	refused := packet.Publish{Topic: "t", QoS: 2, PacketID: 9, Payload: []byte("refused")}
	expect(t, "a message that nobody gets", source.TryPublish(refused), packet.QuotaExceeded)
	old := c.device(t, 0, packet.Connect{Version: packet.V311, ClientID: "old", CleanStart: true})
	old.Publish("t", "dropped", 1)
	old.Ping()

	live := c.device(t, 1, hello("live"))
	live.Subscribe("t", 1)
	source.Send(&packet.Publish{Topic: "t", QoS: 2, PacketID: 9, Payload: []byte("for others")})
	ack := source.ExpectAck(packet.PUBREC, 9)
	expect(t, "a message that another gets", ack.Reason, packet.Success)
	expect(t, "its reason string names the queue", strings.Contains(ack.ReasonString, "queue"), true)
	live.Take("t", "for others")

	warned := func() bool {
		hints := must(c.admin.ClusterStatus(patient(t)))(t).Hints
		return slices.ContainsFunc(hints, func(hint string) bool { return strings.Contains(hint, `"away"`) })
	}
	wait.Until(t, "the health names the session", warned)
	wait.Until(t, "the trace shows the loss", traced.Load)

	away = c.device(t, 0, persistent("away"))
	expect(t, "CONNACK", fmt.Sprint(away.Connack.User), "[{dropped 3}]")
	away.Take("t", "first")
	wait.Until(t, "the warning is gone", func() bool { return !warned() })
}

// traceOfDrops traces a client. The result becomes true once its full queue has dropped a message.
func (c *cluster) traceOfDrops(t *testing.T, id string) *atomic.Bool {
	var began, dropped atomic.Bool
	var tracing sync.WaitGroup
	t.Cleanup(tracing.Wait)
	tracing.Go(func() {
		_ = c.admin.Trace(t.Context(), admin.TraceQuery{Client: wire.ClientID{ID: id}}, func(s admin.TraceStep) error {
			began.Store(true)
			if s.Event == "dropped" && s.Code == wire.Full && s.Client == id {
				dropped.Store(true)
			}
			return nil
		})
	})
	wait.Until(t, "the trace begins", began.Load)
	return &dropped
}

func TestSharesAndTheStore(t *testing.T) {
	c := start(t, 2, nil)
	t.Run("absent member", func(t *testing.T) {
		down := c.device(t, 0, persistent("down"))
		down.Subscribe("$share/g/jobs", 2)
		down.Subscribe("own", 1)
		down.Disconnect()
		boss := c.device(t, 0, hello("boss"))
		boss.Publish("jobs", "1", 1)
		boss.Publish("own", "stays", 1)
		boss.Publish("jobs", "2", 2)
		idle := c.device(t, 1, persistent("idle"))
		idle.Subscribe("$share/g/jobs", 2)
		idle.Take("jobs", "1")
		idle.Take("jobs", "2")
		down = c.device(t, 1, persistent("down"))
		boss.Publish("own", "last", 1)
		down.Take("own", "stays")
		down.Take("own", "last")
	})
	t.Run("keep", func(t *testing.T) {
		clean, away := c.device(t, 1, hello("clean")), c.device(t, 1, persistent("away"))
		clean.Subscribe("$share/live/orders/+", 1)
		clean.Subscribe("$share/mixed/orders/+", 1)
		away.Subscribe("$share/mixed/orders/+", 1)
		away.Disconnect()
		must(c.sdk(t, 0, "shop").SendTo(patient(t), client.ToGroup("orders/a"), []byte("1"), client.Keep()))(t)
		expect(t, "QoS", clean.Take("orders/a", "1").QoS, 1)
		expect(t, "over HTTP", <-c.send(t, admin.SendRequest{Kind: "group", To: "orders/b", Keep: true}, "2"), "stored")
		clean.Take("orders/b", "2") // so the mixed share has not sent it the first one too
		away = c.device(t, 0, persistent("away"))
		away.Take("orders/a", "1")
		away.Take("orders/b", "2")
	})
}

func TestOperatorsDeleteWhatIsStored(t *testing.T) {
	c := start(t, 2, nil)
	h := persistent("bob")
	h.Will = &packet.Will{Topic: "a/will", Payload: []byte("gone"), Retain: true}
	bob, phone := c.device(t, 1, h), c.device(t, 0, persistent("bob/phone"))
	phone.Subscribe("a/1", 1)
	phone.Disconnect()
	long := "a/" + strings.Repeat("x", 600)
	for _, topic := range []string{"$x", "a/1", long, "b"} {
		bob.PublishWith(packet.Publish{Topic: topic, QoS: 1, Retain: true, Payload: []byte("v")})
	}
	sessions := func() (rows []string) {
		for q := (admin.GroupQuery{Limit: 1}); ; {
			page := must(c.admin.MQTTSessions(patient(t), q))(t)
			for _, s := range page.Sessions {
				rows = append(rows, fmt.Sprintf("%s@%s:%d", s.Client, s.Node, s.Stored.Queued))
			}
			if q.Cursor = page.Next; q.Cursor == "" {
				return rows
			}
		}
	}
	retained := func(filter string) (topics string) {
		for q := (admin.GroupQuery{Limit: 1}); ; {
			page := must(c.admin.Retained(patient(t), filter, q))(t)
			for _, m := range page.Messages {
				topics += fmt.Sprintf("%.3s ", m.Topic)
			}
			if q.Cursor = page.Next; q.Cursor == "" {
				return topics
			}
		}
	}
	status := func(err error) string {
		if failure, ok := errors.AsType[*admin.Error](err); ok {
			return fmt.Sprint(failure.Status)
		}
		return fmt.Sprint(err)
	}
	wait.Until(t, "the list has both sessions", func() bool { return fmt.Sprint(sessions()) == "[bob@n2:0 bob/phone@:1]" })
	expect(t, "all retained", retained(""), "$x a/1 a/x b ")
	expect(t, "by filter", retained("a/+"), "a/1 a/x ")

	id := wire.ClientID{ID: "bob"}
	expect(t, "delete", c.admin.DeleteMQTTSession(patient(t), id), nil)
	bob.Rest()
	expect(t, "again", status(c.admin.DeleteMQTTSession(patient(t), id)), fmt.Sprint(admin.StatusNotFound))
	expect(t, "sessions left", fmt.Sprint(sessions()), "[bob/phone@:1]")

	expect(t, "delete", c.admin.DeleteRetained(patient(t), "", long), nil)
	expect(t, "other tenant", status(c.admin.DeleteRetained(patient(t), "acme", "b")), fmt.Sprint(admin.StatusNotFound))
	expect(t, "wildcard", status(c.admin.DeleteRetained(patient(t), "", "a/#")), fmt.Sprint(admin.StatusBadRequest))
	expect(t, "retained left, without the will", retained(""), "$x a/1 b ")
}

func TestMaxSessionExpiry(t *testing.T) {
	c := start(t, 2, func(cfg *node.Config) { cfg.MQTTOptions.MaxSessionExpiry = time.Second })
	brief := persistent("brief")
	brief.SessionExpiry = 1
	expect(t, "at the limit", c.device(t, 0, brief).Connack.SessionExpiry.Set, false)
	greedy := c.device(t, 1, persistent("greedy"))
	expect(t, "above it", greedy.Connack.SessionExpiry, packet.Some[uint32](1))
	greedy.Send(&packet.Disconnect{SessionExpiry: packet.Some[uint32](packet.NeverExpires)})
	c.device(t, 1, packet.Connect{Version: packet.V311, ClientID: "old"}).Disconnect()
	wait.Until(t, "only the connected session is left", func() bool {
		left := must(c.admin.MQTTSessions(patient(t), admin.GroupQuery{}))(t).Sessions
		return len(left) == 1 && left[0].Client == "brief"
	})
}

// TestSlowHook: a connection is served while its messages wait for the back end, and they keep their order.
func TestSlowHook(t *testing.T) {
	decide := make(chan struct{})
	c := start(t, 2, func(cfg *node.Config) {
		cfg.Hooks.Timeout = mqtttest.Timeout
		cfg.Hooks.BeforeMessage = func(ctx context.Context, m *node.PendingMessage) error {
			if string(m.Payload) == "slow" {
				select {
				case <-decide:
				case <-ctx.Done():
				}
			}
			return nil
		}
	})
	h := hello("busy")
	h.ReceiveMaximum = 1
	busy, other := c.device(t, 0, h), c.device(t, 1, hello("other"))
	busy.Subscribe("in", 1)
	other.Subscribe("out", 0)
	busy.Send(
		&packet.Publish{Topic: "out", QoS: 1, PacketID: 1, Retain: true, Payload: []byte("slow")},
		&packet.Publish{Topic: "out", Payload: []byte("fast")},
		&packet.Publish{Topic: "out", QoS: 1, PacketID: 2, Payload: []byte("last")},
	)
	busy.Ping()
	for _, text := range []string{"a", "b"} { // the second one needs the PUBACK of the first
		other.Publish("in", text, 1)
		busy.Take("in", text)
	}
	expect(t, "answers before the decision", len(busy.Pending()), 0)
	close(decide)
	busy.ExpectAck(packet.PUBACK, 1)
	busy.ExpectAck(packet.PUBACK, 2)
	busy.Send(&packet.Publish{Topic: "out", Payload: []byte("bye")}, &packet.Disconnect{})
	for _, text := range []string{"slow", "fast", "last", "bye"} {
		other.Take("out", text)
	}
}
