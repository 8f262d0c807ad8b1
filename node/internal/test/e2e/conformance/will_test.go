package conformance

import (
	"time"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// withWill adds a will for the rig's topic "will".
func (r *rig) withWill(hello packet.Connect, payload string) packet.Connect {
	hello.Will = &packet.Will{Topic: r.topic("will"), Payload: []byte(payload), QoS: 1}
	return hello
}

// noWill checks that the next will for watcher is that of a client that is lost now, with a delay.
func (r *rig) noWill(watcher *mqtttest.Client, delay uint32) {
	r.Helper()
	hello := r.withWill(r.persistent(), "the next will")
	hello.Will.Delay = delay
	r.connect(first, hello).Drop()
	r.take(watcher, "will", "the next will")
	r.nothingMore(watcher)
}

var willChecks = []check{
	{
		name: "a lost connection sends its will once",
		v311: "MQTT-3.1.2-8 MQTT-3.1.2-10 MQTT-3.1.2-12 MQTT-3.1.2-16",
		v5:   "MQTT-3.1.2-7 MQTT-3.1.2-8 MQTT-3.1.2-10 MQTT-3.1.2-14",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				watcher, stored := r.subscriber(r.clean(), "will", 2), r.subscriber(r.persistent(), "will", 2)
				for qos := range byte(3) {
					doomed := r.withWill(hello, "gone")
					doomed.Will.QoS = qos
					r.connect(first, doomed).Drop()
					same(r, "QoS", r.take(watcher, "will", "gone").QoS, qos)
					same(r, "QoS", r.take(stored, "will", "gone").QoS, qos)
				}
				r.connect(first, hello).Drop() // the same session, without a will
				r.noWill(watcher, 0)
				r.nothingMore(r.subscriber(r.clean(), "will", 1))
			})
		},
	},
	{
		name: "DISCONNECT discards the will", v311: "MQTT-3.1.2-10 MQTT-3.14.4-3", v5: "MQTT-3.1.2-10 MQTT-3.14.4-3",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				watcher := r.subscriber(r.clean(), "will", 1)
				r.connect(first, r.withWill(hello, "discarded")).Disconnect()
				hasty := r.connect(second, r.withWill(hello, "discarded in haste"))
				hasty.Send(&packet.Disconnect{})
				hasty.Drop()
				r.noWill(watcher, 0)
			})
		},
	},
	{
		name: "DISCONNECT can ask for the will", v5: "MQTT-3.1.2-8",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "will", 1)
			for _, reason := range []packet.Reason{packet.DisconnectWithWill, packet.UnspecifiedError} {
				r.connect(first, r.withWill(r.clean(), reason.String())).Send(&packet.Disconnect{Reason: reason})
				r.take(watcher, "will", reason.String())
			}
		},
	},
	{
		name: "a violation sends the will", v311: "MQTT-3.1.2-8", v5: "MQTT-3.1.2-8",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "will", 1)
			r.connect(first, r.withWill(r.clean(), "violated")).SendBytes([]byte{0xE1, 0}) // DISCONNECT with a flag
			r.take(watcher, "will", "violated")
		},
	},
	{
		name: "a takeover sends the will", v311: "MQTT-3.1.2-8", v5: "MQTT-3.1.2-8",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				watcher := r.subscriber(r.clean(), "will", 1)
				r.connect(first, r.withWill(hello, "replaced"))
				r.connect(second, r.withWill(hello, "still here"))
				r.take(watcher, "will", "replaced")
				r.noWill(watcher, 0)
			})
		},
	},
	{
		name: "a retained will", v311: "MQTT-3.1.2-17", v5: "MQTT-3.1.2-15",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "will", 1)
			hello := r.withWill(r.clean(), "offline")
			hello.Will.Retain = true
			r.connect(first, hello).Drop()
			r.take(watcher, "will", "offline")
			same(r, "RETAIN", r.take(r.subscriber(r.clean(), "will", 1), "will", "offline").Retain, true)
		},
	},
	{
		name: "a retained will precedes the successor's state", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				hello = r.withWill(hello, "offline")
				hello.Will.Retain = true
				watcher := r.subscriber(r.clean(), "will", 1)
				r.connect(first, hello)
				online := packet.Publish{Topic: r.topic("will"), Payload: []byte("online"), QoS: 1, Retain: true}
				r.connect(second, hello).PublishWith(online)
				r.take(watcher, "will", "offline")
				r.take(watcher, "will", "online")
				r.take(r.subscriber(r.clean(), "will", 1), "will", "online")
			})
		},
	},
	{
		name: "the properties of a will", v5: "MQTT-3.1.3-10",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "will", 1)
			hello := r.withWill(r.clean(), "gone")
			hello.Will.Properties = allProperties
			r.connect(first, hello).Drop()
			r.sameProperties(r.take(watcher, "will", "gone"), allProperties)
		},
	},
	{
		name: "a will is delayed", v5: "MQTT-3.1.2-8",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "will", 1)
			hello := r.withWill(r.persistent(), "late")
			hello.Will.Delay = 2
			hello.Will.Properties.MessageExpiry = packet.Some[uint32](3600)
			c := r.connect(first, hello)
			began := time.Now()
			c.Drop()
			p := r.take(watcher, "will", "late")
			r.notBefore(began, 2*time.Second)
			same(r, "it expires", p.Properties.MessageExpiry.Set, true)
			r.resume(second, hello, true)
		},
	},
	{
		name: "a return cancels a delayed will", v5: "MQTT-3.1.3-9",
		run: func(r *rig) {
			const delay = 10 // seconds; enough for a login on a busy machine
			watcher := r.subscriber(r.clean(), "will", 1)
			hello := r.withWill(r.persistent(), "cancelled")
			hello.Will.Delay = delay
			r.connect(first, hello).Drop()
			r.resume(second, hello, true)
			r.resume(first, hello, true) // by a takeover
			r.noWill(watcher, delay)
		},
	},
	{
		name: "the end of a session cuts the delay short", v5: "MQTT-3.1.2-8",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "will", 1)
			hello := r.withWill(r.clean(), "without expiry")
			hello.Will.Delay = 3600
			r.connect(first, hello).Drop()
			r.take(watcher, "will", "without expiry")

			hello = r.withWill(r.persistent(), "by a clean start")
			hello.Will.Delay = 3600
			r.connect(first, hello).Drop()
			hello.CleanStart, hello.Will = true, nil
			r.connect(second, hello)
			r.take(watcher, "will", "by a clean start")
		},
	},
}
