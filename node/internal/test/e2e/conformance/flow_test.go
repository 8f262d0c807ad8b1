package conformance

import (
	"fmt"
	"strings"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

var flowChecks = []check{
	{
		name: "the client's Receive Maximum",
		v5:   "MQTT-3.3.4-9 MQTT-3.3.4-10 MQTT-4.9.0-1 MQTT-4.9.0-2 MQTT-4.9.0-3",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				hello.ReceiveMaximum = 2
				c := r.subscriber(hello, "a", 2)
				for i, qos := range []byte{2, 1, 2, 1, 1} {
					r.publish("a", fmt.Sprint(i), qos)
				}
				zero, one := c.Receive(), c.Receive()
				r.heldBack(c)
				c.SendAck(packet.PUBREC, zero.PacketID)
				c.ExpectAck(packet.PUBREL, zero.PacketID)
				r.heldBack(c) // until PUBCOMP
				c.SendAck(packet.PUBCOMP, zero.PacketID)
				two := c.Receive()
				r.heldBack(c)
				c.Send(&packet.Ack{Kind: packet.PUBREC, PacketID: two.PacketID, Reason: packet.UnspecifiedError})
				same(r, "after a refusal", string(c.Receive().Payload), "3")
				r.heldBack(c)
				c.Acknowledge(one)
				r.take(c, "a", "4")
			})
		},
	},
	{
		name: "the server's Receive Maximum", v5: "MQTT-3.3.4-7",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(first, hello)
				most := c.Connack.ReceiveMaximum
				var packets []packet.Packet
				for i := range most + 1 {
					packets = append(packets, &packet.Publish{Topic: "$" + r.prefix, QoS: 2, PacketID: i + 1})
				}
				c.Send(packets[:most]...)
				for i := range most {
					c.ExpectAck(packet.PUBREC, i+1)
				}
				c.Send(packets[most])
				c.ExpectClose(packet.ReceiveMaximumExceeded)
			})
		},
	},
	{
		name: "the client's Maximum Packet Size", v5: "MQTT-3.1.2-24 MQTT-3.1.2-25",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				hello.MaximumPacketSize, hello.ReceiveMaximum = 64, 1
				roomy, c := r.subscriber(r.clean(), "a", 2), r.subscriber(hello, "a", 2)
				for qos := range byte(3) {
					empty := packet.Publish{Topic: r.topic("a"), QoS: qos}
					fits := strings.Repeat("x", 64-empty.Size(r.v))
					r.publish("a", fits+"x", qos)
					r.publish("a", fits, qos)
					r.take(c, "a", fits)
					r.take(roomy, "a", fits+"x")
					r.take(roomy, "a", fits)
				}
			})
		},
	},
	{
		name: "the server's Maximum Packet Size", v5: "MQTT-3.2.2-15",
		run: func(r *rig) {
			c := r.publisher()
			// Three bytes of length, and the first byte, make the packet one byte too large.
			body := int(c.Connack.MaximumPacketSize) - 3
			c.SendBytes([]byte{0x30, byte(body) | 0x80, byte(body>>7) | 0x80, byte(body >> 14)})
			c.ExpectClose(packet.PacketTooLarge)
		},
	},
	{
		name: "the largest length is refused unread", v311: "MQTT-4.8.0-2", v5: "MQTT-3.2.2-15",
		run: func(r *rig) {
			c := r.publisher()
			c.SendBytes([]byte("\x30\xff\xff\xff\x7f"))
			c.ExpectClose(packet.PacketTooLarge)
		},
	},
	{
		name: "the largest CONNECT is refused unread", v311: "MQTT-3.2.2-6", v5: unnumbered,
		run: func(r *rig) {
			c := r.dial(first)
			c.SendBytes([]byte("\x10\xff\xff\xff\x7f"))
			same(r, "packets before the close", len(c.Rest()), 0)
		},
	},
}

// heldBack checks that the server answers other packets, and sends no message meanwhile.
func (r *rig) heldBack(c *mqtttest.Client) {
	r.Helper()
	c.Ping()
	c.Subscribe(r.topic("unused"), 1)
	c.Publish(r.prefix+"-unheard", "x", 2)
	for _, p := range c.Pending() {
		r.Fatalf("beyond Receive Maximum: %s", mqtttest.Describe(p))
	}
}
