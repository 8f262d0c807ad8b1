package mqttclienttest

import (
	"os"
	"path/filepath"
	"testing"

	"imroute/node"
	"imroute/node/internal/mqtt/packet"
)

const certificateACL = `
pattern readwrite devices/%u/%c/#

user backend
topic read devices/#
topic read $SYS/broker/uptime

user CN=backend
topic write devices/#
`

func TestCertificateNamesUser(t *testing.T) {
	const mainPort, subjectPort, idPort, openPort, closedPort = 0, 1, 2, 3, 4
	l, rules := &listening{ca: newAuthority(t)}, filepath.Join(t.TempDir(), "acl")
	if err := os.WriteFile(rules, []byte(certificateACL), 0o600); err != nil {
		t.Fatal(err)
	}
	l.cluster = start(t, 1, func(cfg *node.Config) {
		cfg.Dev = false
		cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = l.ca.files(t, "server")
		cfg.MQTTOptions = node.MQTTOptions{ClientCA: l.ca.file, ACLFile: rules, Anonymous: true, Listeners: []string{
			"mqtts://127.0.0.1:0?client-cert=required&identity=subject",
			"mqtts://127.0.0.1:0?client-cert=required&identity=id",
			"mqtt://127.0.0.1:0",
			"mqtt://127.0.0.1:0?anonymous=false",
		}}
	})
	fleet, service := l.ca.issue(t, "fleet"), l.ca.issue(t, "backend")
	backEnd := l.login(t, mainPort, hello("one"), service)
	backEnd.Subscribe("$SYS/#", 0)
	expect(t, "what the file allows of $SYS", backEnd.Receive().Topic, "$SYS/broker/uptime")
	backEnd.Unsubscribe("$SYS/#")
	backEnd.Subscribe("#", 1)

	one, two := l.login(t, mainPort, hello("one"), fleet), l.login(t, mainPort, withPassword(hello("two"), "backend", "x"), fleet)
	two.Subscribe("#", 1)
	expect(t, "another client's topic", publishReason(one, "devices/fleet/two/t"), packet.NotAuthorized)
	one.Publish("devices/fleet/one/t", "1", 1)
	backEnd.Take("devices/fleet/one/t", "1")
	l.login(t, subjectPort, hello("any"), service).Publish("devices/fleet/two/t", "2", 1)
	two.Take("devices/fleet/two/t", "2") // and not the first, whatever user name it has sent

	l.login(t, idPort, hello("any"), fleet).Subscribe("$u/fleet", 1)
	expect(t, "no name", l.login(t, mainPort, hello("any"), l.ca.issue(t, "")).Connack.Reason, packet.BadUserNameOrPassword)

	expect(t, "anonymous", l.login(t, openPort, hello("guest")).Connack.Reason, packet.Success)
	for _, h := range []packet.Connect{hello("guest"), withPassword(hello("guest"), "guest", "x")} {
		expect(t, "anonymous=false", l.login(t, closedPort, h).Connack.Reason, packet.NotAuthorized)
	}
	l.login(t, closedPort, l.withToken(t, hello("app"), "")).Ping()
}
