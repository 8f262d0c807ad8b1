package mqttclienttest

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

func TestSlowMembersDelayNoPublisher(t *testing.T) {
	c := start(t, 2, nil)
	member := func(t *testing.T, node int, id, topic string, qos byte) *mqtttest.Client {
		h := hello(id)
		h.ReceiveMaximum = 1
		device := c.device(t, node, h)
		device.Subscribe("$share/g/"+topic, qos)
		return device
	}
	padding := strings.Repeat(" ", bulk)
	publish := func(t *testing.T, topic string, bytes int) (count int) {
		boss := c.device(t, 0, hello("boss"))
		defer boss.Disconnect()
		for ; count < bytes/bulk; count++ {
			p := packet.Publish{Topic: topic, QoS: 1, Payload: fmt.Append(nil, count, padding)}
			if reason := boss.TryPublish(p); reason.Failed() {
				t.Errorf("message %d is refused: %v", count, reason)
				break
			}
		}
		return count
	}

	t.Run("disconnected", func(t *testing.T) {
		slow := member(t, 1, "slow", "a", 1)
		publish(t, "a", 18<<20)
		slow.ExpectClose(packet.QuotaExceeded)
	})
	t.Run("QoS 0", func(t *testing.T) {
		member(t, 1, "deaf", "b", 0)
		publish(t, "b", flood*bulk)
	})
	t.Run("backlog moves on", func(t *testing.T) {
		first := member(t, 0, "first", "c", 1)
		count := publish(t, "c", 15<<20)
		second := member(t, 1, "second", "c", 1)
		first.Disconnect()
		second.Acknowledge(second.Receive())
		count += publish(t, "c", 4<<20) // both together would end its connection
		for range count - 1 {
			second.Acknowledge(second.Receive())
		}
	})
}

// The messages of this burst are more than a node lets wait for the store.
func TestBurstOfPublishersIsSlowedDown(t *testing.T) {
	const publishers, each = 50, 4 << 20 / bulk
	c := start(t, 1, nil)
	payload := make([]byte, bulk)
	for _, topic := range []string{"state", "$u/sink"} {
		var burst []byte
		for i := range uint16(each) {
			p := packet.Publish{Topic: topic, QoS: 1, PacketID: i + 1, Retain: topic == "state", Payload: payload}
			burst = p.Append(burst, packet.V5)
		}
		var devices []*mqtttest.Client
		for i := range publishers {
			devices = append(devices, c.device(t, 0, hello(fmt.Sprint("device", i))))
		}
		var senders sync.WaitGroup
		for _, device := range devices {
			senders.Go(func() { device.SendBytes(burst) })
		}
		senders.Wait()
		for _, device := range devices {
			for i := range uint16(each) {
				expect(t, topic+" fails", device.ExpectAck(packet.PUBACK, i+1).Reason.Failed(), false)
			}
			device.Disconnect()
		}
	}
}
