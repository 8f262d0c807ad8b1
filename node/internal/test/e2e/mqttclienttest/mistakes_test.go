package mqttclienttest

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// logText collects a node's log.
type logText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logText) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

// TestMistakesAreLogged: the log names what is wrong with a client that cannot be told. Each case has its own
// node, because such lines are limited to one per minute.
func TestMistakesAreLogged(t *testing.T) {
	tier.Long(t, "starts nodes")
	ours, other := newAuthority(t), newAuthority(t)
	connect := string(new(hello("lost")).Append(nil, packet.V5))
	trusting := &tls.Config{RootCAs: ours.pool, ServerName: "127.0.0.1"}
	forged := trusting.Clone()
	stranger := other.issue(t, "stranger")
	forged.Certificates = []tls.Certificate{stranger}
	mqtt := (*node.Node).MQTTAddr
	sdk := func(n *node.Node) string { return n.Addrs().ClientTCP }
	ws := func(n *node.Node) string { return n.Addrs().ClientWS }
	for _, c := range []struct {
		name       string
		port       func(*node.Node) string
		nodeTLS    bool
		clientTLS  *tls.Config
		says, want string
	}{
		{"MQTT at the SDK port", sdk, false, nil, connect, "address of --mqtt"},
		{"MQTT at the WebSocket port", ws, true, trusting, connect, "address of --mqtt"},
		{"WebSocket at the MQTT port", mqtt, true, trusting, "GET /mqtt HTTP/1.1\r\n", "address of --client-ws"},
		{"SDK at the MQTT port", mqtt, false, nil, "\x00\x00\x00\x10", "address of --client"},
		{"TLS at a plain port", mqtt, false, trusting, connect, "this port has none"},
		{"no TLS", mqtt, true, nil, connect, "speaks no TLS"},
		{"wrong authority", mqtt, true, &tls.Config{RootCAs: other.pool, ServerName: "127.0.0.1"}, connect, "does not trust"},
		{"wrong certificate", mqtt, true, forged, connect, "certificate is refused"},
		{"unknown proxy", mqtt, true, nil, "PROXY TCP4 10.0.0.1 10.0.0.2 1 2\r\n", "--trusted-proxies"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cfg, log := config(t), &logText{}
			if c.nodeTLS {
				cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = ours.files(t, "node")
				cfg.MQTTOptions.ClientCA = ours.file
			}
			n := must(node.Start(patient(t), cfg, slog.New(slog.NewTextHandler(log, nil))))(t)
			t.Cleanup(func() { expect(t, "close", n.Close(context.Background()), nil) })
			conn := must(net.Dial("tcp", c.port(n)))(t)
			deadline, _ := patient(t).Deadline()
			expect(t, "deadline", conn.SetDeadline(deadline), nil)
			if c.clientTLS != nil {
				conn = tls.Client(conn, c.clientTLS)
			}
			_, _ = io.WriteString(conn, c.says) // fails with the handshake
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
			wait.Until(t, "the log has "+c.want, func() bool { return log.has(c.want) })
		})
	}
}

// TestWebSocketAtAnyPath: MQTT.js asks for / unless its URL has a path.
func TestWebSocketAtAnyPath(t *testing.T) {
	c := start(t, 1, nil)
	for _, path := range []string{"", "/v1/ws", "/chat/mqtt"} {
		url := "ws://" + c.nodes[0].Addrs().ClientWS + path
		ws, _, err := websocket.Dial(patient(t), url, &websocket.DialOptions{Subprotocols: []string{"mqtt"}})
		if err != nil {
			t.Fatal(err)
		}
		device := mqtttest.Over(t, websocket.NetConn(patient(t), ws, websocket.MessageBinary), packet.V5)
		expect(t, "CONNACK at "+url, device.Login(hello("")).Reason, packet.Success)
	}
}

// TestRefusalsNameTheID: a client whose id is not that of its token is a device, with other topics.
func TestRefusalsNameTheID(t *testing.T) {
	s := &secured{cluster: start(t, 1, func(cfg *node.Config) { cfg.Dev = false })}
	device := s.device(t, 0, withPassword(hello("app"), "", s.token(t, "sensor", time.Hour, "topic:devices/%c/#")))
	suback := device.TrySubscribe(packet.Subscribe{Subscriptions: []packet.Subscription{{Filter: "devices/sensor/#"}}})
	device.Send(&packet.Publish{Topic: "devices/sensor/state", QoS: 1, PacketID: 9})
	for _, text := range []string{suback.ReasonString, device.Expect(packet.PUBACK).(*packet.Ack).ReasonString} {
		expect(t, text, strings.HasSuffix(text, `logged in as "sensor/app"`), true)
	}
}
