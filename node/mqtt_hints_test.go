package node

import "testing"

// TestCertificateHints: health and doctor show these hints.
func TestCertificateHints(t *testing.T) {
	users := []string{"mqtts://127.0.0.1:8884?client-cert=required&client-ca=ca.pem&identity=user"}
	for name, c := range map[string]struct {
		options MQTTOptions
		webhook string
		want    int
	}{
		"no certificates":     {MQTTOptions{}, "", 0},
		"no topics":           {MQTTOptions{ClientCA: "ca.pem"}, "", 1},
		"all topics":          {MQTTOptions{ClientCA: "ca.pem", CertTopics: []string{"a/%c", "#"}}, "", 1},
		"its own topics":      {MQTTOptions{ClientCA: "ca.pem", CertTopics: []string{"devices/%c/#"}}, "", 0},
		"users without rules": {MQTTOptions{Listeners: users}, "", 1},
		"users with rules":    {MQTTOptions{Listeners: users, ACLFile: "acl"}, "", 0},
		"the webhook decides": {MQTTOptions{ClientCA: "ca.pem"}, "https://example.com/login", 0},
	} {
		n := &Node{cfg: Config{MQTTOptions: c.options, Webhook: Webhook{LoginURL: c.webhook}}}
		n.cfg.MQTT.Bind, n.cfg.ClientTLS.CertFile = "127.0.0.1:8883", "cert.pem"
		if got := n.cfg.mqttListeners().Hints(nil); len(got) != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
