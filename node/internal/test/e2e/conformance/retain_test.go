package conformance

import (
	"fmt"

	"imroute/node/internal/mqtt/packet"
)

var retainChecks = []check{
	{
		name: "the last retained message",
		v311: "MQTT-3.3.1-5 MQTT-3.3.1-6 MQTT-3.3.1-8 MQTT-3.3.1-12",
		v5:   "MQTT-3.3.1-5 MQTT-3.3.1-8 MQTT-3.3.1-9",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				r.retain("a", "old", 1)
				r.retain("a", "new", 2)
				r.publish("a", "not retained", 1)
				r.publish("a", "", 1)
				r.publish("b", "not retained", 1)
				c := r.connect(second, hello)
				for qos := range byte(3) {
					c.SubscribeWith(packet.Subscription{Filter: r.topic("+"), QoS: qos}, 5)
					p := r.take(c, "a", "new")
					same(r, "RETAIN", p.Retain, true)
					same(r, "QoS", p.QoS, qos)
					if r.v == packet.V5 {
						r.sameIDs(p, 5)
					}
				}
				r.nothingMore(c)
			})
		},
	},
	{
		name: "retained with QoS 0", v311: "MQTT-3.3.1-7", v5: "MQTT-3.3.1-5",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				r.retain("a", "old", 1)
				witness := r.subscriber(r.clean(), "a", 0)
				r.take(witness, "a", "old")
				r.publisher().Send(&packet.Publish{Topic: r.topic("a"), Payload: []byte("new"), Retain: true}, &packet.Disconnect{})
				r.publisher().Drop()
				r.take(witness, "a", "new")
				same(r, "QoS", r.take(r.subscriber(hello, "a", 2), "a", "new").QoS, 0)
			})
		},
	},
	{
		name: "many retained messages", v311: "MQTT-3.3.1-6", v5: "MQTT-3.3.1-9",
		run: func(r *rig) {
			const topics = 300
			for i := range topics {
				r.retain(fmt.Sprint(i, "/state"), "x", byte(i%3))
			}
			r.retain("0/other", "y", 1)
			for _, hello := range []packet.Connect{r.clean(), r.persistent()} {
				hello.ReceiveMaximum = 3
				c := r.subscriber(hello, "+/state", 1)
				seen := map[string]bool{}
				for range topics {
					p := c.Receive()
					c.Acknowledge(p)
					seen[p.Topic] = true
				}
				same(r, "topics", len(seen), topics)
				r.nothingMore(c)
			}
		},
	},
	{
		name: "an established subscription gets no RETAIN", v311: "MQTT-3.3.1-9", v5: "MQTT-3.3.1-12",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "a", 2)
				r.nothingMore(c)
				for qos := range byte(3) {
					r.retain("a", "x", qos)
					same(r, "RETAIN", r.take(c, "a", "x").Retain, false)
				}
			})
		},
	},
	{
		name: "Retain As Published", v5: "MQTT-3.3.1-13",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(second, hello)
				c.SubscribeWith(packet.Subscription{Filter: r.topic("a"), QoS: 1, RetainAsPublished: true}, 0)
				for qos := range byte(2) {
					r.publish("a", "plain", qos)
					same(r, "RETAIN", r.take(c, "a", "plain").Retain, false)
					r.retain("a", "retained", qos)
					same(r, "RETAIN", r.take(c, "a", "retained").Retain, true)
				}
			})
		},
	},
	{
		name: "an empty payload removes", v311: "MQTT-3.3.1-10 MQTT-3.3.1-11", v5: "MQTT-3.3.1-6 MQTT-3.3.1-7",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				r.retain("a", "x", 1)
				c := r.subscriber(hello, "+", 1)
				r.take(c, "a", "x")
				r.retain("a", "", 1)
				r.retain("never", "", 1)
				r.take(c, "a", "")
				r.take(c, "never", "")
				r.nothingMore(r.subscriber(r.clean(), "+", 1))
			})
		},
	},
	{
		name: "Retain Handling", v5: "MQTT-3.3.1-10 MQTT-3.3.1-11 MQTT-3.8.4-4",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				r.retain("a", "x", 1)
				c := r.connect(second, hello)
				for _, step := range []struct {
					filter   string
					handling packet.RetainHandling
					arrives  bool
				}{
					{"a", packet.SendNoRetained, false},
					{"a", packet.SendRetainedIfNew, false},
					{"+", packet.SendRetainedIfNew, true},
					{"+", packet.SendRetainedIfNew, false},
					{"+", packet.SendRetained, true},
				} {
					c.SubscribeWith(packet.Subscription{Filter: r.topic(step.filter), QoS: 1, RetainHandling: step.handling}, 0)
					if step.arrives {
						r.take(c, "a", "x")
					}
					r.nothingMore(c)
				}
			})
		},
	},
	{
		name: "a resumed session gets no retained messages", v311: unnumbered, v5: "MQTT-3.3.1-10",
		run: func(r *rig) {
			r.retain("a", "x", 1)
			hello := r.persistent()
			c := r.subscriber(hello, "a", 1)
			r.take(c, "a", "x")
			c.Disconnect()
			c = r.resume(first, hello, true)
			if r.v == packet.V5 {
				c.SubscribeWith(packet.Subscription{Filter: r.topic("a"), QoS: 1, RetainHandling: packet.SendRetainedIfNew}, 0)
			}
			r.nothingMore(c)
		},
	},
	{
		name: "a retained message outlasts its session", v311: "MQTT-3.1.2-7", v5: unnumbered,
		run: func(r *rig) {
			hello := r.persistent()
			c := r.connect(first, hello)
			c.PublishWith(packet.Publish{Topic: r.topic("a"), Payload: []byte("x"), QoS: 1, Retain: true, Properties: allProperties})
			hello.CleanStart, hello.SessionExpiry = true, 0
			r.connect(first, hello).Disconnect()
			if p := r.take(r.subscriber(r.clean(), "a", 1), "a", "x"); r.v == packet.V5 {
				r.sameProperties(p, allProperties)
			}
		},
	},
	{
		name: "no older retained message follows a newer one", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				const updates = 10
				r.retain("a", "0", 1)
				c := r.connect(second, hello)
				for i := range uint16(updates) {
					r.publisher().Send(&packet.Publish{Topic: r.topic("a"), Payload: fmt.Append(nil, i), QoS: 1, Retain: true, PacketID: i + 1})
				}
				c.Subscribe(r.topic("a"), 1)
				for last := ""; last != fmt.Sprint(updates-1); {
					p := c.Receive()
					if string(p.Payload) < last {
						r.Fatalf("%s came after %s", p.Payload, last)
					}
					last = string(p.Payload)
				}
			})
		},
	},
}
