package conformance

import (
	"strings"

	"imroute/node/internal/mqtt/packet"
)

// forbidden is outside the topics of every token. It is long, so that a text that names it is too.
var forbidden = "forbidden/" + strings.Repeat("x", 60)

// smallPacket is a Maximum Packet Size with room for every reply, but not for its reason string.
const smallPacket = 40

// refusalChecks need a cluster that demands tokens.
var refusalChecks = []check{
	{
		name: "a wrong password",
		v311: "MQTT-3.2.2-4 MQTT-3.2.2-5",
		v5:   "MQTT-3.1.4-2 MQTT-3.2.2-6 MQTT-3.2.2-7 MQTT-4.13.2-1",
		run: func(r *rig) {
			hello := r.persistent()
			owner := r.connect(second, hello)
			hello.Password = []byte("guess")
			r.refused(hello, packet.BadUserNameOrPassword)
			owner.Ping()
		},
	},
	{
		name: "packets after a refused CONNECT", v311: "MQTT-3.1.4-5", v5: "MQTT-3.1.4-6",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "a", 1)
			hello := r.clean()
			hello.Password = []byte("guess")
			hello.Will = &packet.Will{Topic: r.topic("a"), Payload: []byte("will")}
			c := r.dial(first)
			c.Send(&hello, &packet.Publish{Topic: r.topic("a"), Payload: []byte("smuggled"), QoS: 1, PacketID: 1})
			c.ExpectClose(packet.BadUserNameOrPassword)
			r.nothingMore(watcher)
		},
	},
	{
		name: "a refused subscription among others",
		v311: "MQTT-3.8.4-5 MQTT-3.9.3-1 MQTT-3.9.3-2",
		v5:   "MQTT-3.8.4-7 MQTT-3.9.3-1 MQTT-3.9.3-2",
		run: func(r *rig) {
			c := r.connect(second, r.clean())
			ack := c.TrySubscribe(packet.Subscribe{Subscriptions: []packet.Subscription{
				{Filter: r.topic("a"), QoS: 2}, {Filter: "#", QoS: 1}, {Filter: r.topic("b"), QoS: 1},
			}})
			refusal := packet.UnspecifiedError
			if r.v == packet.V5 {
				refusal = packet.NotAuthorized
			}
			same(r, "reasons", [3]packet.Reason(ack.Reasons), [3]packet.Reason{2, refusal, 1})
			r.publish("b", "allowed", 1)
			r.take(c, "b", "allowed")
		},
	},
	{
		name: "a forbidden publish is acknowledged or closes", v311: "MQTT-3.3.5-2",
		run: func(r *rig) {
			hello := r.clean()
			hello.Password = []byte(token(r.T, hello.ClientID, "#"))
			watcher := r.connect(second, hello)
			watcher.Subscribe(forbidden, 1)
			c := r.connect(first, r.clean())
			c.Send(&packet.Publish{Topic: forbidden, QoS: 1, PacketID: 1}, &packet.Disconnect{})
			for _, p := range c.Rest() {
				same(r, "answer", p.Type(), packet.PUBACK)
			}
			r.nothingMore(watcher)
		},
	},
	{
		name: "a refused QoS 2 publish frees its id", v5: "MQTT-4.3.3-9",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				watcher := r.subscriber(r.clean(), "a", 2)
				c := r.connect(first, hello)
				same(r, "reason", c.TryPublish(packet.Publish{Topic: forbidden, QoS: 2, PacketID: 7}), packet.NotAuthorized)
				c.PublishWith(packet.Publish{Topic: r.topic("a"), Payload: []byte("new"), QoS: 2, PacketID: 7})
				r.take(watcher, "a", "new")
			})
		},
	},
	{
		name: "no problem information if declined", v5: "MQTT-3.1.2-29",
		run: func(r *rig) {
			hello := r.clean()
			hello.NoProblemInfo = true
			provokeRefusals(r, hello)
		},
	},
	{
		name: "refusals fit the client's packet size",
		v5: `MQTT-3.2.2-19 MQTT-3.2.2-20 MQTT-3.4.2-2 MQTT-3.4.2-3 MQTT-3.5.2-2 MQTT-3.5.2-3 MQTT-3.7.2-2
			MQTT-3.7.2-3 MQTT-3.9.2-1 MQTT-3.9.2-2 MQTT-3.11.2-1 MQTT-3.11.2-2 MQTT-3.14.2-3 MQTT-3.14.2-4`,
		run: func(r *rig) {
			hello := r.clean()
			hello.MaximumPacketSize = smallPacket
			provokeRefusals(r, hello)
			hello.Password = []byte("guess")
			r.refused(hello, packet.BadUserNameOrPassword)
		},
	},
}

// provokeRefusals gets a failure in each kind of reply. The client checks that they are as it asked.
func provokeRefusals(r *rig, hello packet.Connect) {
	c := r.connect(first, hello)
	for qos := byte(1); qos <= 2; qos++ {
		same(r, "PUBLISH", c.TryPublish(packet.Publish{Topic: forbidden, QoS: qos}), packet.NotAuthorized)
	}
	ack := c.TrySubscribe(packet.Subscribe{Subscriptions: []packet.Subscription{{Filter: forbidden}}})
	same(r, "SUBSCRIBE", ack.Reasons[0], packet.NotAuthorized)
	same(r, "UNSUBSCRIBE", c.Unsubscribe(forbidden).Reasons[0], packet.NoSubscriptionExisted)
	c.SendAck(packet.PUBREL, 99)
	same(r, "PUBREL", c.ExpectAck(packet.PUBCOMP, 99).Reason, packet.PacketIDNotFound)
	c.Send(&packet.Publish{Topic: forbidden + "/#"})
	c.ExpectClose(packet.ProtocolError)
}
