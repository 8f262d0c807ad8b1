package conformance

import (
	"bytes"
	"strings"
	"time"

	"imroute/node/internal/mqtt/packet"
)

var connectChecks = []check{
	{
		name: "connect, ping and disconnect",
		v311: "MQTT-3.1.4-4 MQTT-3.2.0-1 MQTT-3.12.4-1 MQTT-7.0.0-2 MQTT-7.1.1-1",
		v5:   "MQTT-3.1.4-5 MQTT-3.2.0-1 MQTT-3.2.0-2 MQTT-3.2.2-1 MQTT-3.2.2-8 MQTT-3.12.4-1 MQTT-4.2.0-1 MQTT-4.12.0-6",
		run: func(r *rig) {
			c := r.dial(first)
			c.Send(new(r.clean()), &packet.Pingreq{}) // a client need not wait for CONNACK
			same(r, "first packet", c.Next().Type(), packet.CONNACK)
			same(r, "reason", c.Connack.Reason, packet.Success)
			same(r, "authentication method", c.Connack.AuthMethod.Set, false)
			same(r, "second packet", c.Next().Type(), packet.PINGRESP)
			c.Send(&packet.Disconnect{})
			same(r, "packets after DISCONNECT", len(c.Rest()), 0)
		},
	},
	{
		name: "all features are offered", v5: unnumbered,
		run: func(r *rig) {
			ack := r.connect(first, r.clean()).Connack
			if ack.MaximumQoS.Set || ack.NoRetain || ack.NoWildcards || ack.NoSubscriptionIDs || ack.NoShared {
				r.Fatalf("%+v", ack)
			}
		},
	},
	{
		name: "one byte at a time", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			c := r.dial(first)
			for _, b := range new(r.clean()).Append(nil, r.v) {
				c.SendBytes([]byte{b})
			}
			same(r, "reason", c.Expect(packet.CONNACK).(*packet.Connack).Reason, packet.Success)
		},
	},
	{
		name: "the first packet is no CONNECT", v311: "MQTT-3.1.0-1", v5: "MQTT-3.1.0-1 MQTT-3.14.0-1",
		run: func(r *rig) {
			for _, p := range []packet.Packet{&packet.Pingreq{}, &packet.Publish{Topic: r.topic("a")}} {
				c := r.dial(first)
				c.Send(p)
				same(r, "packets before the close", len(c.Rest()), 0)
			}
		},
	},
	{
		name: "a second CONNECT", v311: "MQTT-3.1.0-2", v5: "MQTT-3.1.0-2 MQTT-3.2.0-2",
		run: func(r *rig) {
			hello := r.clean()
			c := r.connect(first, hello)
			c.Send(&hello)
			c.ExpectClose(packet.ProtocolError)
		},
	},
	{
		name: "another protocol name", v311: "MQTT-3.1.2-1", v5: "MQTT-3.1.2-1",
		run: func(r *rig) {
			c := r.dial(first)
			c.SendBytes(bytes.Replace(new(r.clean()).Append(nil, r.v), []byte("MQTT"), []byte("MQXX"), 1))
			same(r, "packets before the close", len(c.Rest()), 0)
		},
	},
	{
		name: "another protocol level", v311: "MQTT-3.1.2-2", v5: "MQTT-3.1.2-2",
		run: func(r *rig) {
			const levelAt = 8
			hello, c := new(r.clean()).Append(nil, r.v), r.dial(first)
			if hello[levelAt] = 3; r.v == packet.V5 {
				hello[levelAt] = 6
			}
			c.SendBytes(hello)
			same(r, "reason", c.Expect(packet.CONNACK).(*packet.Connack).Reason, packet.UnsupportedVersion)
			same(r, "packets after the refusal", len(c.Rest()), 0)
		},
	},
	{
		name: "all fields in their order", v311: "MQTT-3.1.3-1", v5: "MQTT-3.1.3-1",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "will", 1)
			hello := r.withWill(r.clean(), "gone")
			hello.UserName, hello.Password = packet.Some("name"), []byte("\x00\xff")
			r.connect(first, hello).Drop()
			r.take(watcher, "will", "gone")
		},
	},
	{
		name: "client ids that every server takes", v311: "MQTT-3.1.3-5", v5: "MQTT-3.1.3-5",
		run: func(r *rig) {
			// The two versions run at once, so their ids differ.
			for _, id := range []string{"", "0123456789abcdefghijkl", "mnopqrstuvwxyzABCDEFGH", "IJKLMNOPQRSTUVWXYZ"} {
				hello := r.clean()
				hello.ClientID = id + r.v.String()[:1]
				r.connect(first, hello).Ping()
			}
		},
	},
	{
		name: "client ids that clients use", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			for _, suffix := range []string{" with a space", "/a/b", "-aa:bb:cc", "@host.example", "é世", strings.Repeat("x", 100)} {
				hello := r.clean()
				hello.ClientID += suffix
				r.connect(first, hello).Ping()
			}
		},
	},
	{
		name: "an empty client id", v311: "MQTT-3.1.3-6", v5: "MQTT-3.1.3-6",
		run: func(r *rig) {
			hello := r.clean()
			hello.ClientID = ""
			a, b := r.connect(first, hello), r.connect(second, hello)
			a.Ping()
			b.Ping()
		},
	},
	{
		name: "an empty client id with a session", v311: "MQTT-3.1.3-7 MQTT-3.1.3-8",
		run: func(r *rig) {
			hello := r.persistent()
			hello.ClientID = ""
			r.refused(hello, packet.ClientIDNotValid)
		},
	},
	{
		name: "a client id that is refused", v311: "MQTT-3.1.3-9", v5: "MQTT-3.1.3-8",
		run: func(r *rig) {
			hello := r.clean()
			hello.ClientID += "\n"
			r.refused(hello, packet.ClientIDNotValid)
		},
	},
	{
		name: "takeover", v311: "MQTT-3.1.4-2", v5: "MQTT-3.1.4-3 MQTT-3.14.2-2 MQTT-3.14.4-1 MQTT-3.14.4-2",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				old := r.connect(first, hello)
				for i := range 12 { // devices return in quick succession, to the same node or another
					next := r.connect(i/2%2, hello)
					old.ExpectClose(packet.SessionTakenOver)
					old = next
				}
				old.Ping()
			})
		},
	},
	{
		name: "keep alive runs out", v311: "MQTT-3.1.2-24", v5: "MQTT-3.1.2-22 MQTT-3.2.2-22",
		run: func(r *rig) {
			watcher := r.subscriber(r.clean(), "will", 1)
			hello := r.withWill(r.clean(), "silent")
			hello.KeepAlive = 1
			began := time.Now()
			c := r.connect(first, hello)
			same(r, "server keep alive", c.Connack.ServerKeepAlive.Set, false)
			c.ExpectClose(packet.KeepAliveTimeout)
			r.notBefore(began, 1500*time.Millisecond)
			r.take(watcher, "will", "silent")
		},
	},
	{
		name: "an unknown authentication method", v5: "MQTT-4.12.0-1 MQTT-4.12.0-4",
		run: func(r *rig) {
			hello := r.clean()
			hello.AuthMethod = packet.Some("GS2-KRB5")
			r.refused(hello, packet.BadAuthMethod)
		},
	},
	{
		name: "AUTH without a method in CONNECT", v5: "MQTT-4.12.0-7",
		run: func(r *rig) {
			c := r.connect(first, r.clean())
			c.Send(&packet.Auth{Reason: packet.Reauthenticate, AuthMethod: packet.Some("GS2-KRB5")})
			c.ExpectClose(packet.ProtocolError)
		},
	},
	{
		name: "no response information unless requested", v5: "MQTT-3.1.2-28",
		run: func(r *rig) {
			same(r, "response information", r.connect(first, r.clean()).Connack.ResponseInfo, "")
		},
	},
}

// notBefore checks that some time has passed. A slow machine cannot make it fail.
func (r *rig) notBefore(began time.Time, least time.Duration) {
	r.Helper()
	if passed := time.Since(began); passed < least {
		r.Fatalf("it happened after %v, want at least %v", passed, least)
	}
}
