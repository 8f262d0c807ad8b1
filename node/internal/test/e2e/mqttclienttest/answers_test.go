package mqttclienttest

import (
	"testing"

	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// TestAnswers checks that an SDK's answer gets only the correlation data of its own request.
func TestAnswers(t *testing.T) {
	c := start(t, 1, nil)
	oracle := c.sdk(t, 0, "oracle")
	connect := func(t *testing.T) *mqtttest.Client {
		device := c.device(t, 0, persistent("asker"))
		device.Subscribe("answers", 1)
		device.Subscribe("$u/asker", 1)
		return device
	}
	ask := func(t *testing.T, device *mqtttest.Client, qos byte, mark string) client.Message {
		props := packet.Properties{ResponseTopic: "answers", CorrelationData: []byte(mark)}
		device.PublishWith(packet.Publish{Topic: "$u/oracle", QoS: qos, Properties: props})
		return must(oracle.Receive(patient(t)))(t)
	}
	answered := func(t *testing.T, device *mqtttest.Client, request client.Message, topic, mark string) {
		t.Helper()
		request.Reply([]byte("answer"))
		expect(t, "correlation data", string(device.Take(topic, "answer").Properties.CorrelationData), mark)
	}

	t.Run("to an earlier connection", func(t *testing.T) {
		earlier := ask(t, connect(t), 0, "earlier")
		device := connect(t)
		later := ask(t, device, 0, "later")
		answered(t, device, earlier, "$u/asker", "")
		answered(t, device, later, "answers", "later")
	})
	t.Run("from somebody else", func(t *testing.T) {
		device, other := connect(t), c.device(t, 0, hello("other"))
		other.Subscribe("$u/other", 0)
		ask(t, device, 0, "for the oracle")
		device.Publish("$u/other", "hello", 0)
		guess := answerTo(other.Take("$u/other", "hello"), "forged")
		ticket := guess.Properties.CorrelationData
		ticket[len(ticket)-1]-- // the message before
		other.PublishWith(guess)
		expect(t, "correlation data", string(device.Take("$u/asker", "forged").Properties.CorrelationData), "")
	})
	t.Run("to QoS 2 of a persistent session", func(t *testing.T) {
		device := connect(t)
		answered(t, device, ask(t, device, 2, "once"), "answers", "once")
	})
}
