package conformance

import (
	"fmt"
	"strings"

	"imroute/node/internal/mqtt/packet"
)

var publishChecks = []check{
	{
		name: "every QoS to every QoS",
		v311: "MQTT-2.3.1-5 MQTT-2.3.1-6 MQTT-3.3.4-1 MQTT-3.8.4-6 MQTT-4.3.1-1 MQTT-4.3.2-1 MQTT-4.3.3-1 MQTT-4.5.0-1",
		v5: `MQTT-2.2.1-2 MQTT-2.2.1-5 MQTT-3.3.4-1 MQTT-3.8.4-8 MQTT-4.3.1-1 MQTT-4.3.2-2 MQTT-4.3.2-4
			MQTT-4.3.3-2 MQTT-4.3.3-4 MQTT-4.3.3-8 MQTT-4.3.3-11 MQTT-4.5.0-1`,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(second, hello)
				for granted := range byte(3) {
					name := fmt.Sprint("granted", granted)
					c.Subscribe(r.topic(name), granted)
					for qos := range byte(3) {
						r.publish(name, fmt.Sprint(qos), qos)
						p := r.take(c, name, fmt.Sprint(qos))
						same(r, "QoS", p.QoS, min(qos, granted))
						same(r, "DUP", p.Dup, false)
					}
				}
				r.nothingMore(c)
			})
		},
	},
	{
		name: "payloads of every size and content", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "a", 1)
				for _, payload := range []string{"", "\x00\xff", strings.Repeat("x", 200), strings.Repeat("y", 300_000)} {
					r.publish("a", payload, 1)
					r.take(c, "a", payload)
				}
			})
		},
	},
	{
		name: "between the versions", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			hello := r.clean()
			hello.Version = packet.V311 + packet.V5 - r.v
			c := r.subscriber(hello, "a", 2)
			r.publisher().PublishWith(packet.Publish{Topic: r.topic("a"), Payload: []byte("x"), QoS: 2, Properties: allProperties})
			r.take(c, "a", "x")
		},
	},
	{
		name: "packet ids in flight differ", v311: "MQTT-2.3.1-4", v5: "MQTT-2.2.1-4 MQTT-4.3.2-1 MQTT-4.3.3-1",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "a", 2)
				ids := map[uint16]bool{}
				for i := range 10 {
					r.publish("a", "x", byte(1+i%2))
					ids[c.Receive().PacketID] = true
				}
				same(r, "different ids", len(ids), 10)
			})
		},
	},
	{
		name: "DUP is not forwarded", v311: "MQTT-3.3.1-3", v5: "MQTT-3.3.1-3",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "a", 1)
				r.publisher().PublishWith(packet.Publish{Topic: r.topic("a"), QoS: 1, Dup: true})
				same(r, "DUP", r.take(c, "a", "").Dup, false)
			})
		},
	},
	{
		name: "an id is new after PUBACK", v311: "MQTT-4.3.2-2", v5: "MQTT-4.3.2-5",
		run: func(r *rig) {
			c := r.subscriber(r.clean(), "a", 1)
			for _, dup := range []bool{false, true, false} {
				r.publisher().PublishWith(packet.Publish{Topic: r.topic("a"), QoS: 1, PacketID: 7, Dup: dup})
				r.take(c, "a", "")
			}
		},
	},
	{
		name: "QoS 2 is delivered once", v311: "MQTT-4.3.3-2", v5: "MQTT-4.3.3-10 MQTT-4.3.3-12",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				live, stored := r.subscriber(r.clean(), "a", 2), r.subscriber(r.persistent(), "a", 2)
				c := r.connect(first, hello)
				p := packet.Publish{Topic: r.topic("a"), Payload: []byte("once"), QoS: 2, PacketID: 7}
				repeat := p
				repeat.Dup = true
				c.Send(&p, &repeat) // the first repeat arrives before the original is acknowledged
				c.ExpectAck(packet.PUBREC, 7)
				c.ExpectAck(packet.PUBREC, 7)
				c.PublishWith(repeat)
				p.Payload = []byte("new")
				c.PublishWith(p)
				for _, payload := range []string{"once", "new"} {
					r.take(live, "a", payload)
					r.take(stored, "a", payload)
				}
			})
		},
	},
	{
		name: "PUBREL of an unknown id", v311: "MQTT-4.3.3-2", v5: "MQTT-4.3.3-11",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(first, hello)
				c.SendAck(packet.PUBREL, 7)
				same(r, "failure", c.ExpectAck(packet.PUBCOMP, 7).Reason.Failed(), r.v == packet.V5)
			})
		},
	},
	{
		name: "order of messages and acknowledgements",
		v311: "MQTT-4.6.0-2 MQTT-4.6.0-3 MQTT-4.6.0-4 MQTT-4.6.0-5 MQTT-4.6.0-6",
		v5:   "MQTT-4.6.0-5 MQTT-4.6.0-6",
		run: func(r *rig) {
			for qos := range byte(3) {
				r.bothSessions(func(r *rig, hello packet.Connect) { keepOrder(r, hello, qos) })
			}
		},
	},
	{
		name: "SUBACK covers every later publish", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(second, hello)
				for i := range 10 {
					c.Subscribe(r.topic(fmt.Sprint(i, "/+")), 1)
					r.publish(fmt.Sprint(i, "/a"), "at once", 1)
					r.take(c, fmt.Sprint(i, "/a"), "at once")
				}
			})
		},
	},
	{
		name: "a client's packets take effect in order", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.dial(first)
				subscribe := &packet.Subscribe{PacketID: 1, Subscriptions: []packet.Subscription{{Filter: r.topic("+"), QoS: 1}}}
				c.Send(&hello, subscribe, &packet.Publish{Topic: r.topic("a"), QoS: 1, PacketID: 2})
				r.take(c, "a", "")
			})
		},
	},
	{
		name: "publishes just before DISCONNECT", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "a", 2)
				for qos := range byte(3) {
					leaving := r.connect(first, r.clean())
					leaving.Send(&packet.Publish{Topic: r.topic("a"), QoS: qos, PacketID: 1}, &packet.Disconnect{})
					leaving.Drop()
					same(r, "QoS", r.take(c, "a", "").QoS, qos)
				}
			})
		},
	},
}

// keepOrder sends a burst that is within every server's Receive Maximum.
func keepOrder(r *rig, hello packet.Connect, qos byte) {
	const burst = 20
	c := r.subscriber(hello, "a", qos)
	var packets []packet.Packet
	for i := range uint16(burst) {
		packets = append(packets, &packet.Publish{Topic: r.topic("a"), Payload: fmt.Append(nil, i), QoS: qos, PacketID: i + 1})
	}
	r.publisher().Send(packets...)
	var ids []uint16
	for i := range uint16(burst) {
		if qos > 0 {
			r.publisher().ExpectAck(packet.PUBACK+packet.Type(qos-1), i+1)
		}
		p := c.Receive()
		same(r, "payload", string(p.Payload), fmt.Sprint(i))
		ids = append(ids, p.PacketID)
	}
	if qos < 2 {
		return
	}
	for _, id := range ids {
		c.SendAck(packet.PUBREC, id)
	}
	for _, id := range ids {
		c.ExpectAck(packet.PUBREL, id)
	}
}
