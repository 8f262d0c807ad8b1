package node

import (
	"slices"
	"strings"
	"testing"

	"imroute/node/internal/transport"
)

func TestAdvertisedMQTTListener(t *testing.T) {
	for name, c := range map[string]struct {
		mqtt      Bind
		listeners []string
		want      Bind
		encrypted bool
	}{
		"--mqtt comes first":   {Bind{Bind: "127.0.0.1:1"}, []string{"mqtt://:2"}, Bind{Bind: "127.0.0.1:1"}, true},
		"the host of the mesh": {Bind{}, []string{"ws://:1", "mqtt://:2", "mqtts://:3"}, Bind{":2", "n1.example.com"}, false},
		"rather not loopback":  {Bind{Advertise: "b"}, []string{"mqtt://127.0.0.1:1", "mqtts://:2"}, Bind{":2", "b"}, true},
	} {
		cfg := Config{Mesh: Bind{":7900", "n1.example.com"}, MQTT: c.mqtt, MQTTOptions: MQTTOptions{Listeners: c.listeners}}
		cfg.ClientTLS.CertFile = "cert.pem"
		if err := cfg.validateMQTT(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if got := cfg.mqttBind(); got != c.want || slices.Contains(cfg.encryptedTransports(), transport.MQTT) != c.encrypted {
			t.Errorf("%s: %+v, with TLS for %q", name, got, cfg.encryptedTransports())
		}
	}
}

func TestWrongMQTTListeners(t *testing.T) {
	const secure = "mqtts://127.0.0.1:1?cert=c&key=k"
	for want, o := range map[string]MQTTOptions{
		`mqtt-listener ":1883"`:        {Listeners: []string{":1883"}},
		"needs one over TCP":           {Listeners: []string{"ws://127.0.0.1:1"}},
		"TLS needs a certificate":      {Listeners: []string{"mqtts://127.0.0.1:1"}},
		"needs the authorities":        {Listeners: []string{secure + "&client-cert=required"}},
		"127.0.0.1 only":               {Listeners: []string{"mqtt://:1883"}},
		"with client-cert=required":    {Listeners: []string{secure}, ClientCA: "ca"},
		"--mqtt-client-crl is for":     {Listeners: []string{secure}, ClientCRL: "crl"},
		"listeners with identity=id: ": {Listeners: []string{secure + "&client-cert=optional&client-ca=a&identity=none"}, CertTopics: []string{"a"}},
	} {
		cfg := Config{Dev: true, MQTTOptions: o}
		if err := cfg.validateMQTT(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
