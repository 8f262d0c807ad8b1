package mqttclienttest

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/testdata/kit/wait"
)

// TestOversizedDeliveryIsSeen: a message over the client's Maximum Packet Size is in the log and in its route.
func TestOversizedDeliveryIsSeen(t *testing.T) {
	o := observe(t, func(*node.Config) {})
	login := hello("tiny")
	login.MaximumPacketSize = 100
	tiny := o.device(t, 0, login)
	tiny.Subscribe("firmware", 1)
	office := o.device(t, 0, hello("office"))
	office.Publish("firmware", strings.Repeat("x", 200), 1)
	office.Publish("firmware", "small", 1)
	tiny.Take("firmware", "small")
	wait.Until(t, "the log has it", func() bool { return o.log.has("delivery refused") && o.log.has("to=firmware") })
	expect(t, "the route has it", o.remembers(t, wire.ClientID{ID: "tiny"}, "delivery", wire.TooLarge.String()), true)
}
