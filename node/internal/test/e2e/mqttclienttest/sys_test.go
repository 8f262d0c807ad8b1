package mqttclienttest

import (
	"strconv"
	"strings"
	"testing"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// sysValue subscribes to one of the node's topics, and returns its present value.
func sysValue(t *testing.T, c *mqtttest.Client, name string) string {
	t.Helper()
	c.Subscribe("$SYS/broker/"+name, 1)
	p := c.Receive()
	expect(t, "topic", p.Topic, "$SYS/broker/"+name)
	expect(t, "retained", p.Retain, true)
	c.Unsubscribe(p.Topic)
	return string(p.Payload)
}

func (l *listening) sysTopics(t *testing.T) {
	h := l.withToken(t, hello("monitor"), "acme")
	monitor := l.login(t, plainPort, h)
	subscribe := packet.Subscribe{PacketID: 1, Subscriptions: []packet.Subscription{{Filter: "$SYS/broker/bytes/received"}}}
	size := len(h.Append(nil, packet.V5)) + len(subscribe.Append(nil, packet.V5))
	expect(t, "bytes", sysValue(t, monitor, "bytes/received"), strconv.Itoa(size))
	expect(t, "packets", sysValue(t, monitor, "messages/received"), "4")
	expect(t, "version", strings.HasPrefix(sysValue(t, monitor, "version"), "imroute version "), true)
	expect(t, "uptime", strings.HasSuffix(sysValue(t, monitor, "uptime"), " seconds"), true)

	foreign := l.login(t, plainPort, l.withToken(t, hello("foreign"), "other"))
	foreign.Subscribe("#", 0)
	foreign.Publish("a", "b", 1)
	foreign.Take("a", "b") // and nothing of $SYS before it
	confined := l.login(t, tlsPort, l.withToken(t, hello("confined"), "acme", "topic:a", "topic:$SYS/broker/uptime"))
	expect(t, "without the right", subscribeReason(confined, "$SYS/#"), packet.NotAuthorized)
	sysValue(t, confined, "uptime")
	confined.Subscribe("a", 0)
	expect(t, "subscriptions", sysValue(t, monitor, "subscriptions/count"), "2")
	expect(t, "messages", sysValue(t, monitor, "publish/messages/received"), "0")
	expect(t, "messages of the other tenant", sysValue(t, foreign, "publish/messages/received"), "1")

	monitor.Subscribe("$SYS/broker/clients/connected", 0)
	monitor.Take("$SYS/broker/clients/connected", "2")
	confined.Disconnect()
	update := monitor.Take("$SYS/broker/clients/connected", "1")
	expect(t, "an update is retained", update.Retain, false)
	expect(t, "subscriptions", sysValue(t, monitor, "subscriptions/count"), "2")
}
