package conformance

import (
	"time"

	"imroute/node/internal/mqtt/packet"
)

// outlast returns once the cluster has seen some seconds pass: it waits for a will with that delay.
func (r *rig) outlast(seconds uint32) {
	r.Helper()
	clock := newRig(r.T, r.cluster, packet.V5)
	clock.noWill(clock.subscriber(clock.clean(), "will", 1), seconds)
}

func (r *rig) expiring(name, payload string, qos byte, seconds uint32) packet.Publish {
	properties := packet.Properties{MessageExpiry: packet.Some(seconds)}
	return packet.Publish{Topic: r.topic(name), Payload: []byte(payload), QoS: qos, Properties: properties}
}

// aged checks that a message has used up some of its hour.
func (r *rig) aged(p *packet.Publish, least uint32) {
	r.Helper()
	if left := p.Properties.MessageExpiry.Value; left > 3600-least || left < 3000 {
		r.Fatalf("%d of 3600 seconds are left, after at least %d", left, least)
	}
}

var expiryChecks = []check{
	{
		name: "a session expires", v5: "MQTT-4.1.0-2 MQTT-3.1.2-8",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "will", 1)
			hello := r.withWill(r.persistent(), "expired")
			hello.SessionExpiry, hello.Will.Delay = 2, 3600
			c := r.subscriber(hello, "a", 1)
			began := time.Now()
			c.Drop()
			r.publish("a", "queued", 1)
			r.take(watcher, "will", "expired")
			r.notBefore(began, 2*time.Second)
			r.nothingMore(r.resume(first, hello, false))
		},
	},
	{
		name: "a connected session does not expire", v311: "MQTT-4.1.0-2", v5: "MQTT-4.1.0-1",
		run: func(r *rig) {
			hello := r.persistent()
			hello.SessionExpiry = 1
			c := r.subscriber(hello, "a", 1)
			r.outlast(2)
			r.publish("a", "x", 1)
			r.take(c, "a", "x")
		},
	},
	{
		name: "DISCONNECT extends a session", v5: "MQTT-3.1.2-23",
		run: func(r *rig) {
			hello := r.persistent()
			hello.SessionExpiry = 1
			c := r.connect(second, hello)
			c.Send(&packet.Disconnect{SessionExpiry: packet.Some[uint32](packet.NeverExpires)})
			c.Rest()
			r.outlast(2)
			r.resume(first, hello, true)
		},
	},
	{
		name: "a live message keeps its expiry", v5: "MQTT-3.3.2-6",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "a", 1)
				for qos := range byte(2) {
					r.publisher().PublishWith(r.expiring("a", "x", qos, 3600))
					r.aged(r.take(c, "a", "x"), 0)
				}
			})
		},
	},
	{
		name: "queued messages expire", v5: "MQTT-3.3.2-5 MQTT-3.3.2-6",
		run: func(r *rig) {
			hello := r.persistent()
			r.subscriber(hello, "a", 2).Disconnect()
			r.resume(first, hello, true).Disconnect()
			r.publisher().PublishWith(r.expiring("a", "short", 1, 1))
			r.publisher().PublishWith(r.expiring("a", "short", 2, 1))
			r.publisher().PublishWith(r.expiring("a", "long", 1, 3600))
			r.outlast(2)
			r.aged(r.take(r.resume(first, hello, true), "a", "long"), 2)
		},
	},
	{
		name: "messages expire behind Receive Maximum", v5: "MQTT-3.3.2-5 MQTT-3.3.2-6",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				hello.ReceiveMaximum = 1
				c := r.subscriber(hello, "a", 1)
				r.publish("a", "in the way", 1)
				r.publisher().PublishWith(r.expiring("a", "short", 1, 1))
				r.publisher().PublishWith(r.expiring("a", "long", 1, 3600))
				r.outlast(2)
				r.take(c, "a", "in the way")
				r.aged(r.take(c, "a", "long"), 2)
			})
		},
	},
	{
		name: "held back at one connection, expired at the next", v5: "MQTT-3.3.1-3 MQTT-3.3.2-5",
		run: func(r *rig) {
			hello := r.persistent()
			hello.ReceiveMaximum = 1
			c := r.subscriber(hello, "a", 1)
			r.publish("a", "in the way", 1)
			r.publisher().PublishWith(r.expiring("a", "short", 1, 2))
			r.publish("a", "never sent", 1)
			c.Receive()
			r.heldBack(c)
			c.Disconnect()
			r.outlast(3)
			c = r.resume(first, hello, true)
			same(r, "DUP", r.take(c, "a", "in the way").Dup, true)
			same(r, "DUP", r.take(c, "a", "never sent").Dup, false)
		},
	},
	{
		name: "retained messages expire", v5: "MQTT-3.3.2-5 MQTT-3.3.2-6",
		run: func(r *rig) {
			for name, seconds := range map[string]uint32{"short": 1, "long": 3600} {
				p := r.expiring(name, "x", 1, seconds)
				p.Retain = true
				r.publisher().PublishWith(p)
			}
			r.outlast(2)
			for _, hello := range []packet.Connect{r.clean(), r.persistent()} {
				c := r.subscriber(hello, "+", 1)
				r.aged(r.take(c, "long", "x"), 2)
				r.nothingMore(c)
			}
		},
	},
	{
		name: "QoS 2 does not expire once it is under way", v5: "MQTT-4.3.3-7 MQTT-4.3.3-13",
		run: func(r *rig) {
			const seconds = 10 // enough for a delivery on a busy machine
			hello := r.persistent()
			c := r.subscriber(hello, "a", 2)
			p := r.expiring("a", "x", 2, seconds)
			p.PacketID = 7
			r.publisher().Send(&p)
			r.publisher().ExpectAck(packet.PUBREC, 7)
			c.Receive()
			c.Drop()
			r.outlast(seconds + 1)
			r.publisher().SendAck(packet.PUBREL, 7)
			same(r, "reason", r.publisher().ExpectAck(packet.PUBCOMP, 7).Reason, packet.Success)
			same(r, "DUP", r.take(r.resume(first, hello, true), "a", "x").Dup, true)
		},
	},
}
