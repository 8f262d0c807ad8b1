package conformance

import (
	"fmt"

	"imroute/node/internal/mqtt/packet"
)

var sessionChecks = []check{
	{
		name: "a session moves to another node",
		v311: "MQTT-3.1.2-4 MQTT-3.1.2-5 MQTT-3.1.3-2 MQTT-3.1.4-3 MQTT-3.2.2-2 MQTT-3.2.2-3 MQTT-4.1.0-1",
		v5:   "MQTT-3.1.2-5 MQTT-3.1.2-6 MQTT-3.1.2-23 MQTT-3.1.3-2 MQTT-3.1.4-4 MQTT-3.2.2-3",
		run: func(r *rig) {
			hello := r.persistent()
			c := r.resume(second, hello, false)
			c.SubscribeWith(packet.Subscription{Filter: r.topic("+"), QoS: 2}, 9)
			c.Subscribe(r.topic("gone/a"), 1)
			c.Unsubscribe(r.topic("gone/a"))
			c.Disconnect()
			r.publish("gone/a", "unsubscribed", 1)
			r.publish("a", "one", 1)
			r.publish("b", "two", 2)
			r.nothingMore(r.resume(first, r.persistent(), false))

			c = r.resume(first, hello, true)
			same(r, "QoS", r.take(c, "a", "one").QoS, 1)
			same(r, "QoS", r.take(c, "b", "two").QoS, 2)
			for qos := range byte(3) {
				r.publish("a", "live", qos)
				if p := r.take(c, "a", "live"); r.v == packet.V5 {
					r.sameIDs(p, 9)
				}
			}
			c.Disconnect()
			r.nothingMore(r.resume(second, hello, true))
		},
	},
	{
		name: "a session without subscriptions", v311: "MQTT-3.2.2-2", v5: "MQTT-3.2.2-3",
		run: func(r *rig) {
			hello := r.persistent()
			r.resume(first, hello, false).Drop()
			r.resume(second, hello, true)
		},
	},
	{
		name: "a long queue", v311: "MQTT-3.1.2-5", v5: "MQTT-4.5.0-1",
		run: func(r *rig) {
			const messages = 300
			hello := r.persistent()
			r.subscriber(hello, "a", 1).Disconnect()
			for i := range messages {
				r.publish("a", fmt.Sprint(i), 1)
			}
			c := r.resume(first, hello, true)
			r.publish("a", fmt.Sprint(messages), 1)
			for i := range messages + 1 {
				r.take(c, "a", fmt.Sprint(i))
			}
			r.nothingMore(c)
		},
	},
	{
		name: "a clean start", v311: "MQTT-3.1.2-6 MQTT-3.2.2-1", v5: "MQTT-3.1.2-4 MQTT-3.2.2-2",
		run: func(r *rig) {
			hello := r.persistent()
			r.subscriber(hello, "a", 1).Disconnect()
			r.publish("a", "queued", 1)
			clean := hello
			clean.CleanStart, clean.SessionExpiry = true, 0
			c := r.resume(first, clean, false)
			r.publish("a", "to the old subscription", 1)
			r.nothingMore(c)
			c.Subscribe(r.topic("a"), 1)
			c.Disconnect()
			r.publish("a", "to the clean session", 1)
			r.nothingMore(r.resume(second, hello, false))
		},
	},
	{
		name: "a clean start of a persistent session", v5: "MQTT-3.1.2-4 MQTT-3.1.2-23",
		run: func(r *rig) {
			hello := r.persistent()
			r.subscriber(hello, "old", 1).Disconnect()
			r.publish("old", "queued", 1)
			hello.CleanStart = true
			c := r.resume(first, hello, false)
			c.Subscribe(r.topic("new"), 1)
			c.Disconnect()
			r.publish("old", "x", 1)
			r.publish("new", "y", 1)
			hello.CleanStart = false
			r.take(r.resume(second, hello, true), "new", "y")
		},
	},
	{
		name: "a session is resumed for the last time", v5: "MQTT-3.1.2-5 MQTT-4.1.0-2",
		run: func(r *rig) {
			hello := r.persistent()
			r.subscriber(hello, "a", 1).Disconnect()
			r.publish("a", "queued", 1)
			hello.SessionExpiry = 0
			c := r.resume(first, hello, true)
			r.take(c, "a", "queued")
			r.publish("a", "live", 1)
			r.take(c, "a", "live")
			c.Disconnect()
			r.resume(second, hello, false)
		},
	},
	{
		name: "DISCONNECT ends a session", v5: "MQTT-4.1.0-2",
		run: func(r *rig) {
			hello := r.persistent()
			c := r.subscriber(hello, "a", 1)
			c.Send(&packet.Disconnect{SessionExpiry: packet.Some[uint32](0)})
			c.Rest()
			r.resume(first, hello, false)
		},
	},
	{
		name: "DISCONNECT cannot make a session persistent", v5: unnumbered,
		run: func(r *rig) {
			c := r.connect(first, r.clean())
			c.Send(&packet.Disconnect{SessionExpiry: packet.Some[uint32](60)})
			c.ExpectClose(packet.ProtocolError)
		},
	},
	{
		name: "an assigned client id names a session", v5: "MQTT-3.1.3-7 MQTT-3.2.2-16",
		run: func(r *rig) {
			hello := r.persistent()
			hello.ClientID = ""
			c, other := r.subscriber(hello, "a", 1), r.resume(first, hello, false)
			hello.ClientID = c.Connack.AssignedClientID
			if hello.ClientID == "" || hello.ClientID == other.Connack.AssignedClientID {
				r.Fatalf("assigned ids: %q and %q", hello.ClientID, other.Connack.AssignedClientID)
			}
			c.Disconnect()
			r.publish("a", "queued", 1)
			r.take(r.resume(first, hello, true), "a", "queued")
		},
	},
	{
		name: "a session changes its version", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			hello := r.persistent()
			r.subscriber(hello, "a", 1).Disconnect()
			r.publisher().PublishWith(packet.Publish{Topic: r.topic("a"), QoS: 1, Properties: allProperties})
			hello.Version = packet.V311 + packet.V5 - r.v
			r.take(r.resume(first, hello, true), "a", "")
		},
	},
}

var resendChecks = []check{
	{
		name: "what is unacknowledged comes again",
		v311: "MQTT-3.3.1-1 MQTT-4.3.2-1 MQTT-4.3.3-1 MQTT-4.4.0-1 MQTT-4.6.0-1",
		v5:   "MQTT-3.3.1-1 MQTT-4.3.2-3 MQTT-4.3.3-3 MQTT-4.4.0-1",
		run: func(r *rig) {
			hello := r.persistent()
			c := r.subscriber(hello, "a", 2)
			var sent []*packet.Publish
			for i, qos := range []byte{1, 2, 1, 1, 2} {
				r.publish("a", fmt.Sprint(i), qos)
				sent = append(sent, c.Receive())
			}
			c.Acknowledge(sent[2]) // out of order
			c.Ping()
			sent = append(sent[:2], sent[3:]...)
			for _, node := range []int{first, second} {
				c = r.resume(node, hello, true) // the old connection is still open
				for _, want := range sent {
					p := c.Receive()
					same(r, "payload", string(p.Payload), string(want.Payload))
					same(r, "packet id", p.PacketID, want.PacketID)
					same(r, "DUP", p.Dup, true)
				}
			}
			r.nothingMore(c)
		},
	},
	{
		name: "a queued message is no duplicate", v311: "MQTT-3.3.1-3", v5: "MQTT-3.3.1-3",
		run: func(r *rig) {
			hello := r.persistent()
			r.subscriber(hello, "a", 1).Disconnect()
			r.resume(first, hello, true).Disconnect() // the store has seen the first connection end
			r.publish("a", "queued", 1)
			same(r, "DUP", r.take(r.resume(first, hello, true), "a", "queued").Dup, false)
		},
	},
	{
		name: "PUBREL comes again, and its PUBLISH does not",
		v311: "MQTT-4.3.3-1 MQTT-4.4.0-1",
		v5:   "MQTT-4.3.3-5 MQTT-4.3.3-6 MQTT-4.4.0-1",
		run: func(r *rig) {
			hello := r.persistent()
			c := r.subscriber(hello, "a", 2)
			r.publish("a", "x", 2)
			id := c.Receive().PacketID
			c.SendAck(packet.PUBREC, id)
			c.ExpectAck(packet.PUBREL, id)
			c.Drop()
			c = r.resume(first, hello, true)
			c.ExpectAck(packet.PUBREL, id)
			c.SendAck(packet.PUBCOMP, id)
			r.nothingMore(c)
			c.Disconnect()
			c = r.resume(second, hello, true)
			r.nothingMore(c)
			same(r, "further packets", len(c.Pending()), 0)
		},
	},
	{
		name: "a refused message does not come again", v5: "MQTT-4.4.0-2",
		run: func(r *rig) {
			hello := r.persistent()
			c := r.subscriber(hello, "a", 2)
			for qos, kind := range map[byte]packet.Type{1: packet.PUBACK, 2: packet.PUBREC} {
				r.publish("a", "x", qos)
				c.Send(&packet.Ack{Kind: kind, PacketID: c.Receive().PacketID, Reason: packet.ImplementationError})
			}
			c.Disconnect()
			c = r.resume(first, hello, true)
			r.nothingMore(c)
			same(r, "further packets", len(c.Pending()), 0)
		},
	},
	{
		name: "a publisher finishes QoS 2 at another node", v311: "MQTT-4.3.3-2", v5: "MQTT-4.3.3-10",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, subscriber packet.Connect) {
				watcher := r.subscriber(subscriber, "a", 2)
				hello := r.persistent()
				c := r.connect(first, hello)
				p := packet.Publish{Topic: r.topic("a"), Payload: []byte("once"), QoS: 2, PacketID: 7}
				c.Send(&p)
				c.ExpectAck(packet.PUBREC, 7)
				c.Drop()
				c = r.resume(second, hello, true)
				p.Dup = true
				c.PublishWith(p)
				c.Drop()
				p.Dup, p.Payload = false, []byte("new")
				r.resume(first, hello, true).PublishWith(p)
				r.take(watcher, "a", "once")
				r.take(watcher, "a", "new")
			})
		},
	},
	{
		name: "resending keeps to a lower Receive Maximum", v5: "MQTT-4.9.0-1",
		run: func(r *rig) {
			hello := r.persistent()
			c := r.subscriber(hello, "a", 1)
			for i := range 3 {
				r.publish("a", fmt.Sprint(i), 1)
				c.Receive()
			}
			hello.ReceiveMaximum = 1
			c = r.resume(first, hello, true)
			for i := range 3 {
				p := c.Receive()
				same(r, "payload", string(p.Payload), fmt.Sprint(i))
				r.heldBack(c)
				c.Acknowledge(p)
			}
		},
	},
}
