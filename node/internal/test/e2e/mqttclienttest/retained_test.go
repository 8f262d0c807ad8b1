package mqttclienttest

import (
	"fmt"
	"testing"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/store/mqttstate"
	"imroute/testdata/kit/tier"
)

// A back end with a persistent session asks for the state of a large fleet.
func TestMoreRetainedTopicsThanAQueueTakes(t *testing.T) {
	tier.Long(t, "retains 100,000 messages")
	c := start(t, 1, nil)
	const devices = mqttstate.MaxRetainedScan + 1000
	topic := func(i int) string { return fmt.Sprintf("fleet/%06d/state", i) }
	fleet := c.device(t, 0, hello("fleet"))
	retainAll(fleet, devices, topic)

	one := c.device(t, 0, persistent("one"))
	one.Subscribe("+/000007/state", 1)
	expect(t, "QoS", one.Take(topic(7), "old").QoS, 1)

	all := c.device(t, 0, persistent("all"))
	all.Subscribe("fleet/+/state", 1)
	last := topic(devices - 1)
	fleet.PublishWith(packet.Publish{Topic: last, Payload: []byte("new"), QoS: 1, Retain: true})
	states := map[string]string{}
	for len(states) < devices || states[last] != "new" {
		p := all.Receive()
		all.Acknowledge(p)
		if states[p.Topic] == "new" || states[p.Topic] == string(p.Payload) {
			t.Fatalf("%s came as %q after %q", p.Topic, p.Payload, states[p.Topic])
		}
		states[p.Topic] = string(p.Payload)
	}
	fleet.Publish(topic(0), "end", 1)
	all.Take(topic(0), "end")
}

func retainAll(c *mqtttest.Client, count int, topic func(int) string) {
	const together = 1000
	for first := 0; first < count; first += together {
		var batch []packet.Packet
		for i := first; i < min(first+together, count); i++ {
			batch = append(batch, &packet.Publish{Topic: topic(i), Payload: []byte("old"), QoS: 1, Retain: true, PacketID: c.NewID()})
		}
		c.Send(batch...)
		for range batch {
			c.Expect(packet.PUBACK)
		}
	}
}
