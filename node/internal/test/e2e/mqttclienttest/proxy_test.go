package mqttclienttest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
)

func TestAssignBehindTLSProxy(t *testing.T) {
	c := start(t, 1, func(cfg *node.Config) {
		cfg.ClientTLS.ByProxy, cfg.MQTT.Advertise = true, "mqtt.example.com:8883"
	})
	to := must(c.admin.Assign(patient(t), wire.ClientID{ID: "sensor"}, "mqtt"))(t)
	expect(t, "URL", to.URL, "mqtts://mqtt.example.com:8883")
}
