package transport

import (
	"testing"

	"imroute/mesh/wire"
)

func TestMQTTOverWebSocket(t *testing.T) {
	for node, want := range map[wire.Addrs]string{
		{ClientWS: "n1:80"}:                                       "",
		{ClientWS: "n1:80", MQTT: "n1:1883"}:                      "n1:80",
		{ClientWS: "wss://example.com/n1/v1/ws", MQTT: "n1:1883"}: "wss://example.com/n1/mqtt",
	} {
		if got := AddrOf(node, MQTTWebSocket); got != want {
			t.Errorf("%+v: %q, want %q", node, got, want)
		}
	}
}
