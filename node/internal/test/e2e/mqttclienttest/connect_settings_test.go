package mqttclienttest

import (
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/internal/mqtt/packet"
)

// TestKeepAliveOfZero: 0 asks for no limit, which is more than any maximum.
func TestKeepAliveOfZero(t *testing.T) {
	for most, want := range map[time.Duration]uint16{time.Minute: 60, 0: 0} {
		c := start(t, 1, func(cfg *node.Config) { cfg.MQTTOptions.MaxKeepAlive = most })
		h := hello("sleepy")
		h.KeepAlive = 0
		expect(t, "with a maximum of "+most.String(), c.device(t, 0, h).Connack.ServerKeepAlive.Value, want)
	}
}

func TestCertificateWithoutAName(t *testing.T) {
	s := &secured{ca: newAuthority(t)}
	s.cluster = start(t, 1, func(cfg *node.Config) {
		cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = s.ca.files(t, "server")
		cfg.MQTTOptions.ClientCA = s.ca.file
	})
	for name, want := range map[string]string{"": "certificate has no common name", "*.example.com": "certificate's common name"} {
		for _, asked := range []string{"valve", "/valve"} {
			answer := s.login(t, hello(asked), s.ca.issue(t, name)).Connack
			if answer.Reason != packet.ClientIDNotValid || !strings.Contains(answer.ReasonString, want) {
				t.Errorf("%q as %q: %v %q, want %q", name, asked, answer.Reason, answer.ReasonString, want)
			}
		}
	}
}
