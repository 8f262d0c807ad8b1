package conformance

import (
	"fmt"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// member returns a new member of a shared subscription to the rig's topics.
func (r *rig) member(node int, hello packet.Connect, share string, qos byte) *mqtttest.Client {
	r.Helper()
	c := r.connect(node, hello)
	c.Subscribe("$share/"+share+"/"+r.topic("+"), qos)
	return c
}

// drain acknowledges and returns the payloads that c has received so far.
func (r *rig) drain(c *mqtttest.Client) (payloads []string) {
	r.Helper()
	r.ids++
	marker := fmt.Sprint(r.prefix, "-marker", r.ids)
	c.Subscribe(marker, 1)
	r.publisher().Publish(marker, "", 1)
	for {
		p := c.Receive()
		c.Acknowledge(p)
		if p.Topic == marker {
			return payloads
		}
		payloads = append(payloads, string(p.Payload))
	}
}

// shareOut checks that each message reaches one of two members, and that both get some.
func shareOut(r *rig, hello, other packet.Connect) {
	const messages = 40
	a, b := r.member(first, hello, "g", 1), r.member(second, other, "g", 1)
	for i := range messages {
		r.publish("a", fmt.Sprint(i), 1)
	}
	got := map[string]int{}
	for _, c := range []*mqtttest.Client{a, b} {
		payloads := r.drain(c)
		same(r, "a member got messages", len(payloads) > 0, true)
		for _, payload := range payloads {
			got[payload]++
		}
	}
	for i := range messages {
		same(r, fmt.Sprint("copies of message ", i), got[fmt.Sprint(i)], 1)
	}
}

var shareChecks = []check{
	{
		name: "members share the messages", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) { shareOut(r, hello, r.clean()) })
			shareOut(r, r.persistent(), r.persistent())
		},
	},
	{
		name: "each share and subscription gets a copy", v5: "MQTT-3.3.4-5",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(second, hello)
				for i, prefix := range []string{"", "$share/g/", "$share/h/"} {
					c.SubscribeWith(packet.Subscription{Filter: prefix + r.topic("a"), QoS: 1}, uint32(i+1))
				}
				for qos := range byte(2) {
					r.publish("a", "x", qos)
					var all packet.Publish
					for range 3 {
						all.SubscriptionIDs = append(all.SubscriptionIDs, r.take(c, "a", "x").SubscriptionIDs...)
					}
					r.sameIDs(&all, 1, 2, 3)
				}
				r.nothingMore(c)
			})
		},
	},
	{
		name: "a member's QoS", v5: "MQTT-4.8.2-3",
		run: func(r *rig) {
			for granted := range byte(3) {
				r.bothSessions(func(r *rig, hello packet.Connect) {
					c := r.member(second, hello, "g", granted)
					for qos := range byte(3) {
						r.publish("a", "x", qos)
						same(r, "QoS", r.take(c, "a", "x").QoS, min(qos, granted))
					}
					r.nothingMore(c)
				})
			}
		},
	},
	{
		name: "a share gets no retained messages", v5: unnumbered,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				r.retain("a", "x", 1)
				r.nothingMore(r.member(second, hello, "g", 1))
			})
		},
	},
	{
		name: "a member leaves", v5: "MQTT-3.10.4-1",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				leaving, staying := r.member(first, hello, "g", 1), r.member(second, r.clean(), "g", 1)
				same(r, "the plain filter", leaving.Unsubscribe(r.topic("+")).Reasons[0], packet.NoSubscriptionExisted)
				same(r, "the share", leaving.Unsubscribe("$share/g/" + r.topic("+")).Reasons[0], packet.Success)
				for i := range 8 {
					r.publish("a", fmt.Sprint(i), 1)
					r.take(staying, "a", fmt.Sprint(i))
				}
			})
		},
	},
	{
		name: "a share waits for an absent member", v5: "MQTT-4.5.0-1",
		run: func(r *rig) {
			hello := r.persistent()
			r.member(second, hello, "g", 1).Disconnect()
			r.publish("a", "queued", 1)
			r.take(r.resume(first, hello, true), "a", "queued")
		},
	},
	{
		name: "QoS 2 stays with its member", v5: "MQTT-4.8.2-4",
		run: func(r *rig) {
			hello := r.persistent()
			c := r.member(second, hello, "g", 2)
			r.publish("a", "x", 2)
			id := c.Receive().PacketID
			other := r.member(first, r.persistent(), "g", 2)
			c.Drop()
			same(r, "packet id", r.take(r.resume(first, hello, true), "a", "x").PacketID, id)
			r.nothingMore(other)
		},
	},
	{
		name: "QoS 2 ends with its member's session", v5: "MQTT-4.8.2-5",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.member(second, hello, "g", 2)
				r.publish("a", "x", 2)
				c.Receive()
				other := r.member(first, r.persistent(), "g", 2)
				c.Drop()
				hello.CleanStart = true
				r.resume(second, hello, false)
				r.nothingMore(other)
			})
		},
	},
	{
		name: "a message that a member refuses goes to no other", v5: "MQTT-4.8.2-6",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.member(second, hello, "g", 2)
				r.publish("a", "x", 1)
				r.publish("a", "y", 2)
				x, y := c.Receive(), c.Receive()
				other := r.member(first, r.clean(), "g", 2)
				c.Send(&packet.Ack{Kind: packet.PUBACK, PacketID: x.PacketID, Reason: packet.QuotaExceeded})
				c.Send(&packet.Ack{Kind: packet.PUBREC, PacketID: y.PacketID, Reason: packet.QuotaExceeded})
				r.nothingMore(c)
				r.nothingMore(other)
			})
		},
	},
}
