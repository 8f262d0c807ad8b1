package mqttclienttest

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

func TestOperation(t *testing.T) {
	c := start(t, 2, nil)
	t.Run("takeovers", func(t *testing.T) {
		former := c.device(t, 0, hello("restless"))
		for i := range 10 * node.DefaultConfig().TakeoverBurst {
			next := c.device(t, i/2%2, hello("restless"))
			former.ExpectClose(packet.SessionTakenOver)
			former = next
		}
		c.sdk(t, 0, "restless")
		former.ExpectClose(packet.SessionTakenOver)
	})
	t.Run("kick", func(t *testing.T) {
		device := c.device(t, 1, hello("noisy"))
		must(c.admin.Kick(patient(t), wire.ClientID{ID: "noisy"}, "too loud"))(t)
		p := device.Expect(packet.DISCONNECT).(*packet.Disconnect)
		expect(t, "reason", p.Reason, packet.AdministrativeAction)
		expect(t, "text "+p.ReasonString, strings.Contains(p.ReasonString, "too loud"), true)
	})
	t.Run("WebSocket", func(t *testing.T) { overWebSocket(t, c) })
	t.Run("drain", func(t *testing.T) {
		device := c.device(t, 1, hello("mover"))
		page := dialWebSocket(t, c.nodes[1])
		page.Login(hello("moving page"))
		must(c.admin.Drain(patient(t), "n2", false))(t)
		p := device.Expect(packet.DISCONNECT).(*packet.Disconnect)
		expect(t, "reason", p.Reason, packet.UseAnotherServer)
		expect(t, "other server", p.ServerReference, c.nodes[0].MQTTAddr())
		p = page.Expect(packet.DISCONNECT).(*packet.Disconnect)
		expect(t, "other WebSocket server", p.ServerReference, c.nodes[0].Addrs().ClientWS)
		refusal := mqtttest.Dial(t, c.nodes[1].MQTTAddr(), packet.V5).Login(hello("mover"))
		expect(t, "CONNACK", refusal.Reason, packet.UseAnotherServer)
	})
}

func dialWebSocket(t *testing.T, n *node.Node) *mqtttest.Client {
	url := "ws://" + n.Addrs().ClientWS + "/mqtt"
	ws, _, err := websocket.Dial(patient(t), url, &websocket.DialOptions{Subprotocols: []string{"mqtt"}})
	if err != nil {
		t.Fatal(err)
	}
	return mqtttest.Over(t, websocket.NetConn(patient(t), ws, websocket.MessageBinary), packet.V5)
}

// overWebSocket sends packets that span messages, and messages that span packets.
func overWebSocket(t *testing.T, c *cluster) {
	device := dialWebSocket(t, c.nodes[0])
	device.Login(hello("page"))
	device.Subscribe("ws", 0)
	large := strings.Repeat("0123456789", 30_000)
	var stream []byte
	for _, payload := range []string{"a", large, "b"} {
		stream = (&packet.Publish{Topic: "ws", Payload: []byte(payload)}).Append(stream, packet.V5)
	}
	for _, size := range []int{1, 0, 3, 20, 100_000} {
		device.SendBytes(stream[:size])
		stream = stream[size:]
	}
	device.SendBytes(stream)
	for _, payload := range []string{"a", large, "b"} {
		device.Take("ws", payload)
	}
}

// TestHooks: MQTT is no way around the back end's decisions.
func TestHooks(t *testing.T) {
	c := start(t, 1, func(cfg *node.Config) {
		cfg.Hooks.Timeout = mqtttest.Timeout
		cfg.Hooks.BeforeJoin = func(_ context.Context, j node.PendingJoin) error {
			if j.Group != "chat/+" {
				return node.Refusal("not here")
			}
			return nil
		}
		cfg.Hooks.BeforeMessage = func(_ context.Context, m *node.PendingMessage) error {
			if string(m.Payload) == "x" {
				return node.Refusal("rude")
			}
			m.Payload = bytes.ToUpper(m.Payload)
			return nil
		}
	})
	device := c.device(t, 0, hello("a"))
	expect(t, "refused filter", subscribeReason(device, "#"), packet.NotAuthorized)
	device.Subscribe("chat/+", 1)
	device.Subscribe("$u/a", 1)
	expect(t, "refused message", publishReason(device, "chat/1"), packet.NotAuthorized)
	expect(t, "refused direct message", publishReason(device, "$u/a"), packet.NotAuthorized)
	device.Publish("chat/1", "hello", 1)
	device.Take("chat/1", "HELLO")

	h := hello("b")
	h.Will = &packet.Will{Topic: "chat/1", Payload: []byte("bye")}
	other := c.device(t, 0, h)
	other.Publish("$u/a", "psst", 0)
	device.Take("$u/a", "PSST")
	other.Drop()
	device.Take("chat/1", "BYE")
}
