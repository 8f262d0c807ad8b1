package conformance

import (
	"fmt"
	"slices"

	"imroute/node/internal/mqtt/packet"
)

var subscribeChecks = []check{
	{
		name: "several filters in one SUBSCRIBE",
		v311: "MQTT-2.3.1-7 MQTT-3.8.4-1 MQTT-3.8.4-2 MQTT-3.8.4-4",
		v5:   "MQTT-2.2.1-6 MQTT-3.8.4-1 MQTT-3.8.4-2 MQTT-3.8.4-5 MQTT-3.8.4-6",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(second, hello)
				ack := c.TrySubscribe(packet.Subscribe{Subscriptions: []packet.Subscription{
					{Filter: r.topic("a"), QoS: 2}, {Filter: r.topic("b/+"), QoS: 0}, {Filter: r.topic("a"), QoS: 1},
				}})
				same(r, "reasons", [3]packet.Reason(ack.Reasons), [3]packet.Reason{2, 0, 1})
				r.publish("a", "x", 2)
				same(r, "QoS of the later subscription", r.take(c, "a", "x").QoS, 1)
				r.publish("b/c", "y", 2)
				r.take(c, "b/c", "y")
				r.nothingMore(c)
			})
		},
	},
	{
		name: "a subscription is replaced without a gap", v311: "MQTT-3.8.4-3", v5: "MQTT-3.8.4-3 MQTT-3.8.4-4",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "+", 1)
				for i := range 10 {
					id := r.publisher().NewID()
					r.publisher().Send(&packet.Publish{Topic: r.topic("a"), Payload: fmt.Append(nil, i), QoS: 1, PacketID: id})
					c.Subscribe(r.topic("+"), byte(1+i%2))
					r.take(c, "a", fmt.Sprint(i))
					r.publisher().ExpectAck(packet.PUBACK, id)
				}
				for _, qos := range []byte{0, 2, 1} {
					c.Subscribe(r.topic("+"), qos)
					r.publish("a", "x", 2)
					same(r, "QoS", r.take(c, "a", "x").QoS, qos)
				}
				r.nothingMore(c)
			})
		},
	},
	{
		name: "overlapping subscriptions", v311: "MQTT-3.3.5-1", v5: "MQTT-3.3.4-2 MQTT-3.3.4-3 MQTT-3.3.4-4",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(second, hello)
				c.SubscribeWith(packet.Subscription{Filter: r.topic("a/b"), QoS: 0}, 1)
				c.SubscribeWith(packet.Subscription{Filter: r.topic("a/+"), QoS: 2}, packet.MaxBody)
				c.SubscribeWith(packet.Subscription{Filter: r.topic("#"), QoS: 1}, 0)
				c.SubscribeWith(packet.Subscription{Filter: r.topic("other"), QoS: 1}, 3)
				for qos := range byte(3) {
					r.publish("a/b", "x", qos)
					p := r.take(c, "a/b", "x")
					same(r, "QoS", p.QoS, qos)
					if r.v == packet.V5 {
						r.sameIDs(p, 1, packet.MaxBody)
					}
				}
				r.nothingMore(c)
			})
		},
	},
	{
		name: "a subscription identifier is replaced", v5: "MQTT-3.8.4-3",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(second, hello)
				s := packet.Subscription{Filter: r.topic("a"), QoS: 1}
				c.SubscribeWith(s, 1)
				c.SubscribeWith(s, 2)
				r.publish("a", "x", 1)
				r.sameIDs(r.take(c, "a", "x"), 2)
				c.SubscribeWith(s, 0)
				r.publish("a", "y", 1)
				r.sameIDs(r.take(c, "a", "y"))
			})
		},
	},
	{
		name: "own messages arrive", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "a", 2)
				for qos := range byte(3) {
					c.Publish(r.topic("a"), "own", qos)
					r.take(c, "a", "own")
				}
			})
		},
	},
	{
		name: "No Local", v5: "MQTT-3.8.3-3",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				other, c := r.subscriber(r.clean(), "a", 2), r.connect(first, hello)
				c.SubscribeWith(packet.Subscription{Filter: r.topic("a"), QoS: 2, NoLocal: true}, 0)
				for qos := range byte(3) {
					c.Publish(r.topic("a"), "own", qos)
					r.take(other, "a", "own")
				}
				r.publish("a", "foreign", 1)
				r.take(c, "a", "foreign")
			})
		},
	},
	{
		name: "unsubscribe",
		v311: "MQTT-3.10.4-1 MQTT-3.10.4-2 MQTT-3.10.4-4 MQTT-3.10.4-5 MQTT-3.10.4-6",
		v5:   "MQTT-3.10.4-1 MQTT-3.10.4-2 MQTT-3.10.4-4 MQTT-3.10.4-5 MQTT-3.10.4-6 MQTT-3.11.3-1 MQTT-3.11.3-2",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				neighbour := r.subscriber(r.clean(), "a/+", 1)
				c := r.subscriber(hello, "a/+", 1)
				c.Subscribe(r.topic("b"), 1)
				c.Subscribe(r.topic("c/d"), 1)
				c.Unsubscribe(r.topic("never"))
				ack := c.Unsubscribe(r.topic("a/+"), r.topic("c/+"), r.topic("b"), r.topic("b"))
				if r.v == packet.V5 {
					const none = packet.NoSubscriptionExisted
					same(r, "reasons", [4]packet.Reason(ack.Reasons), [4]packet.Reason{0, none, 0, none})
				}
				for _, name := range []string{"a/x", "b", "c/d"} {
					r.publish(name, "x", 1)
				}
				r.take(c, "c/d", "x")
				r.take(neighbour, "a/x", "x")
			})
		},
	},
	{
		name: "a delivery outlasts its subscription", v311: "MQTT-3.10.4-3", v5: "MQTT-3.10.4-3",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "a", 2)
				r.publish("a", "x", 2)
				p := c.Receive()
				c.Unsubscribe(r.topic("a"))
				c.Acknowledge(p)
				r.nothingMore(c)
			})
		},
	},
}

// sameIDs compares the subscription identifiers of a message with an ascending list.
func (r *rig) sameIDs(p *packet.Publish, want ...uint32) {
	r.Helper()
	if got := slices.Sorted(slices.Values(p.SubscriptionIDs)); !slices.Equal(got, want) {
		r.Fatalf("subscription identifiers: got %v, want %v", got, want)
	}
}
