package mqttclienttest

import (
	"testing"

	"imroute/node/internal/mqtt/packet"
)

// TestRefusalFreesThePacketID: no PUBREL follows a PUBREC that refuses, so the next message with
// that id is no repeat.
func TestRefusalFreesThePacketID(t *testing.T) {
	c := start(t, 1, nil)
	reader := c.device(t, 0, persistent("reader"))
	reader.Subscribe("orders", 2)
	order := func(payload string) packet.Publish {
		return packet.Publish{Topic: "orders", QoS: 2, PacketID: 1, Payload: []byte(payload)}
	}
	writer := c.device(t, 0, persistent("writer"))
	writer.Send(new(order("first")))
	writer.ExpectAck(packet.PUBREC, 1)
	reader.Take("orders", "first")

	expect(t, "mute", c.admin.SetMuted(patient(t), "", "orders", "writer", true), nil)
	writer = c.device(t, 0, persistent("writer"))
	expect(t, "the repeat", writer.TryPublish(order("first")), packet.NotAuthorized)
	expect(t, "end of the mute", c.admin.SetMuted(patient(t), "", "orders", "writer", false), nil)
	writer.PublishWith(order("second"))
	writer.Publish("orders", "third", 2)
	reader.Take("orders", "second")
}
