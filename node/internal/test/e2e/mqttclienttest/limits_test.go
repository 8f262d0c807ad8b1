package mqttclienttest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

const maxPayload = 256 << 10

func TestLimits(t *testing.T) {
	c := start(t, 1, func(cfg *node.Config) { cfg.MaxPayload, cfg.MQTTOptions.MaxKeepAlive = maxPayload, time.Minute })
	for name, test := range map[string]func(*testing.T, *cluster){
		"CONNECT":        largeConnect,
		"packet":         largePacket,
		"aliases":        manyAliases,
		"keep-alive":     longKeepAlive,
		"burst":          burstBeyondReceiveMaximum,
		"slow, QoS 0":    slowReaderLosesQoS0,
		"slow, QoS 1":    slowReaderIsClosed,
		"filters":        manyFilterBytes,
		"retained":       moreRetainedThanRoom,
		"retained order": retainedThenLive,
	} {
		t.Run(name, func(t *testing.T) { test(t, c) })
	}
}

// hugeHeader announces the longest packet that the format allows.
func hugeHeader(typ packet.Type) []byte { return []byte{byte(typ) << 4, 0xff, 0xff, 0xff, 0x7f} }

func largeConnect(t *testing.T, c *cluster) {
	field := strings.Repeat("x", packet.MaxString)
	h := withPassword(hello("large"), field, field)
	h.Will = &packet.Will{Topic: field, Payload: []byte(field)}
	c.device(t, 0, h).Disconnect()

	refused := mqtttest.Dial(t, c.nodes[0].MQTTAddr(), packet.V5)
	refused.SendBytes(hugeHeader(packet.CONNECT))
	refused.SendBytes([]byte("\x00\x04MQTT\x05\x02\x00"))
	refused.ExpectClose(packet.PacketTooLarge)

	old := mqtttest.Dial(t, c.nodes[0].MQTTAddr(), packet.V311) // that version has no code for it
	old.SendBytes(append(hugeHeader(packet.CONNECT), "\x00\x04MQTT\x04\x02\x00"...))
	expect(t, "answers", len(old.Rest()), 0)
}

func largePacket(t *testing.T, c *cluster) {
	device := c.device(t, 0, hello("new"))
	expect(t, "limit", device.Connack.MaximumPacketSize, maxPayload)
	p := packet.Publish{Topic: "large", QoS: 1, Payload: make([]byte, maxPayload)}
	p.Payload = p.Payload[p.Size(packet.V5)-maxPayload:]
	device.PublishWith(p)
	device.SendBytes(hugeHeader(packet.PUBLISH))
	device.ExpectClose(packet.PacketTooLarge)

	old := c.device(t, 0, packet.Connect{Version: packet.V311, CleanStart: true})
	old.Subscribe("large", 0)
	payload := strings.Repeat("x", maxPayload)
	old.Publish("large", payload, 1)
	old.Take("large", payload)
	old.Send(&packet.Publish{Topic: "large", Payload: make([]byte, maxPayload+1)})
	old.Publish("large", "after one byte too many", 1)
	old.Take("large", "after one byte too many")
}

func manyAliases(t *testing.T, c *cluster) {
	const most = 32
	h := hello("brief")
	h.TopicAliasMaximum = 1000
	device := c.device(t, 0, h)
	device.Subscribe("alias/+", 0)
	for i := range uint16(2 * most) {
		topic := fmt.Sprint("alias/", i)
		device.PublishWith(packet.Publish{Topic: topic, TopicAlias: i%most + 1})
		expect(t, "an alias for "+topic, device.Take(topic, "").TopicAlias != 0, i < most)
	}
	device.Send(&packet.Publish{Topic: "alias/x", TopicAlias: most + 1})
	device.ExpectClose(packet.TopicAliasInvalid)
}

func longKeepAlive(t *testing.T, c *cluster) {
	h := hello("sleepy")
	h.KeepAlive = 60
	expect(t, "at the limit", c.device(t, 0, h).Connack.ServerKeepAlive.Set, false)
	h.KeepAlive = 3600
	expect(t, "above it", c.device(t, 0, h).Connack.ServerKeepAlive, packet.Some[uint16](60))
}

// burstBeyondReceiveMaximum: some libraries ignore that limit. They are slowed down, and not closed.
func burstBeyondReceiveMaximum(t *testing.T, c *cluster) {
	to, from := c.device(t, 0, persistent("sink")), c.device(t, 0, hello("burst"))
	to.Subscribe("burst", 1)
	var burst []packet.Packet
	for i := range 3 * from.Connack.ReceiveMaximum {
		burst = append(burst, &packet.Publish{Topic: "burst", QoS: 1, PacketID: i + 1, Payload: fmt.Append(nil, i)})
	}
	from.Send(burst...)
	for i := range burst {
		expect(t, "reason", from.ExpectAck(packet.PUBACK, uint16(i+1)).Reason, packet.Success)
		to.Take("burst", fmt.Sprint(i))
	}
}

// Sizes for slow readers: a message, and so many of them that no buffer of the system has room.
const (
	bulk  = 128 << 10
	flood = 400
)

func slowReaderLosesQoS0(t *testing.T, c *cluster) {
	slow, from := c.device(t, 0, hello("slow0")), c.device(t, 0, hello("fast0"))
	slow.Subscribe("slow0", 0)
	slow.Subscribe("slow0/end", 1)
	for range flood {
		from.Publish("slow0", strings.Repeat("x", bulk), 1)
	}
	from.Publish("slow0/end", "", 1)
	got := 0
	for slow.Receive().Topic == "slow0" {
		got++
	}
	if got < 15 || got == flood {
		t.Errorf("%d of %d messages came: want 2 MiB of them, and not all", got, flood)
	}
}

func slowReaderIsClosed(t *testing.T, c *cluster) {
	h := hello("slow1")
	h.ReceiveMaximum = 1
	slow, from := c.device(t, 0, h), c.device(t, 0, hello("fast1"))
	slow.Subscribe("slow1", 1)
	payload := strings.Repeat("x", bulk)
	const fitting = 15 << 20 / bulk
	for range fitting {
		from.Publish("slow1", payload, 1)
	}
	for range fitting {
		slow.Take("slow1", payload)
	}
	for range fitting + 20 {
		from.Publish("slow1", payload, 1)
	}
	slow.ExpectClose(packet.QuotaExceeded)
}

func manyFilterBytes(t *testing.T, c *cluster) {
	device := c.device(t, 0, hello("greedy"))
	const size, fitting = 32 << 10, 512
	var all packet.Subscribe
	filter := func(i int) string { return fmt.Sprintf("%0*d", size, i) }
	for i := range fitting {
		all.Subscriptions = append(all.Subscriptions, packet.Subscription{Filter: filter(i)})
		if len(all.Subscriptions) == 4 {
			expect(t, "last reason", device.TrySubscribe(all).Reasons[3], packet.Success)
			all.Subscriptions = nil
		}
	}
	expect(t, "one more", subscribeReason(device, filter(fitting)), packet.QuotaExceeded)
	device.Subscribe(filter(0), 0)
	device.Unsubscribe(filter(0))
	device.Subscribe(filter(fitting), 1)
}

// retain stores a retained message on each of count topics.
func retain(from *mqtttest.Client, prefix string, count int, payload string) {
	for i := range count {
		from.Send(&packet.Publish{Topic: fmt.Sprint(prefix, i), QoS: 1, PacketID: uint16(i + 1), Retain: true, Payload: []byte(payload)})
	}
	for i := range count {
		from.ExpectAck(packet.PUBACK, uint16(i+1))
	}
}

// moreRetainedThanRoom has several pages of them, for two subscriptions of one packet.
func moreRetainedThanRoom(t *testing.T, c *cluster) {
	const count = 2500
	retain(c.device(t, 0, hello("archivist")), "many/", count, strings.Repeat("x", 1<<10))
	h := hello("reader")
	h.ReceiveMaximum = 10
	device := c.device(t, 0, h)
	device.TrySubscribe(packet.Subscribe{Subscriptions: []packet.Subscription{{Filter: "many/#", QoS: 1}, {Filter: "many/+"}}})
	expect(t, "messages before the SUBACK", len(device.Pending()), 0)
	seen := map[string]bool{}
	for len(seen) < 2*count {
		p := device.Receive()
		device.Acknowledge(p)
		key := fmt.Sprint(p.Topic, " ", p.QoS)
		if seen[key] || !p.Retain {
			t.Fatalf("%s: again: %v, retain: %v", key, seen[key], p.Retain)
		}
		seen[key] = true
	}
}

// retainedThenLive replaces all retained messages while a slow subscriber still gets the former ones.
func retainedThenLive(t *testing.T, c *cluster) {
	const count = 1500
	from := c.device(t, 0, hello("writer"))
	retain(from, "state/", count, "old"+strings.Repeat(" ", 1<<10))
	h := hello("follower")
	h.ReceiveMaximum = 1
	device := c.device(t, 0, h)
	device.Subscribe("state/+", 1)
	retain(from, "state/", count, "new")
	retain(from, "zzz/", 1, "end")
	device.Subscribe("zzz/0", 1) // its retained message follows all others
	current := map[string]bool{}
	for p := device.Receive(); p.Topic != "zzz/0"; p = device.Receive() {
		if current[p.Topic] {
			t.Fatalf("%s: %.3s came after the new message", p.Topic, p.Payload)
		}
		if string(p.Payload) == "new" {
			current[p.Topic] = true
		}
		device.Acknowledge(p)
	}
	expect(t, "topics with their new message", len(current), count)
}

// TestRateLimit: a client over its rate is read more slowly, and loses nothing.
func TestRateLimit(t *testing.T) {
	const rate = 20
	c := start(t, 1, func(cfg *node.Config) { cfg.Limits.ClientRate = rate })
	device := c.device(t, 0, hello("hasty"))
	device.Subscribe("rate", 0)
	for i := range 2 * rate {
		device.Publish("rate", fmt.Sprint(i), 0)
	}
	for i := range 2 * rate {
		device.Take("rate", fmt.Sprint(i))
	}
}
