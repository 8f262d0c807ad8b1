package mqttclienttest

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

// burst returns a CONNECT with a will, and further packets.
func burst(v packet.Version, id string, packets ...packet.Packet) []byte {
	h := packet.Connect{Version: v, ClientID: id, CleanStart: true, Will: &packet.Will{Topic: "readings", Payload: []byte("will")}}
	b := h.Append(nil, v)
	for _, p := range packets {
		b = p.Append(b, v)
	}
	return b
}

func reading(text string, qos byte) *packet.Publish {
	return &packet.Publish{Topic: "readings", Payload: []byte(text), QoS: qos, PacketID: uint16(qos)}
}

// sendAndLeave closes the connection without reading anything.
func sendAndLeave(t *testing.T, conn net.Conn, b []byte) {
	t.Helper()
	must(conn.Write(b))(t)
	expect(t, "close", conn.Close(), nil)
}

// TestSendAndLeave: what a client has sent before its CONNACK is processed, although it has closed.
func TestSendAndLeave(t *testing.T) {
	c := start(t, 2, nil)
	office := c.device(t, 1, persistent("office"))
	office.Subscribe("readings", 1)
	dial := func(t *testing.T, i int) net.Conn { return must(net.Dial("tcp", c.nodes[i].MQTTAddr()))(t) }
	for _, v := range []packet.Version{packet.V311, packet.V5} {
		for qos := range byte(3) {
			id := fmt.Sprint("sensor", byte(v), qos)
			sendAndLeave(t, dial(t, 0), burst(v, id, reading(id, qos), &packet.Disconnect{}))
			office.Take("readings", id)
		}
	}

	sendAndLeave(t, dial(t, 0), burst(packet.V311, "rude", reading("without DISCONNECT", 1)))
	office.Take("readings", "without DISCONNECT")
	office.Take("readings", "will")

	// The answers meet a closed socket, while most of the packets are still unread.
	var many []packet.Packet
	for range 10 {
		many = append(many, &packet.Pingreq{}, &packet.Publish{Topic: "other", Payload: make([]byte, 3000)})
		many = append(many, &packet.Subscribe{PacketID: 1, Subscriptions: []packet.Subscription{{Filter: fmt.Sprint("f", len(many))}}})
	}
	sendAndLeave(t, dial(t, 0), burst(packet.V311, "talkative", append(many, reading("last", 0), &packet.Disconnect{})...))
	office.Take("readings", "last")

	for i := range 6 { // its last connection may still be ending, here or at the other node
		sendAndLeave(t, dial(t, i/2%2), burst(packet.V311, "hasty", reading(fmt.Sprint(i), 0), &packet.Disconnect{}))
		office.Take("readings", fmt.Sprint(i))
	}

	sendAndLeave(t, must(net.Dial("tcp", c.nodes[0].Addrs().ClientTCP))(t), wire.AppendFrame(
		wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeLogin, Client: "script", Instance: 1, Attempt: 1, Version: wire.ProtocolVersion}),
		&wire.Frame{Type: wire.TypeSend, Kind: wire.ToGroup, To: "readings", ID: 1, Payload: []byte("of the SDKs' protocol")}))
	office.Take("readings", "of the SDKs' protocol")
}

func TestSendAndLeaveEncrypted(t *testing.T) {
	s := &secured{ca: newAuthority(t)}
	s.cluster = start(t, 1, func(cfg *node.Config) { cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = s.ca.files(t, "server") })
	office := s.login(t, hello("office"))
	office.Subscribe("readings", 1)
	conf := &tls.Config{RootCAs: s.ca.pool}
	sendAndLeave(t, must(tls.Dial("tcp", s.nodes[0].MQTTAddr(), conf))(t), burst(packet.V5, "tls", reading("TLS", 1), &packet.Disconnect{}))
	office.Take("readings", "TLS")

	ws, _, err := websocket.Dial(patient(t), "wss://"+s.nodes[0].Addrs().ClientWS, &websocket.DialOptions{
		Subprotocols: []string{"mqtt"}, HTTPClient: &http.Client{Transport: &http.Transport{TLSClientConfig: conf}},
	})
	must(ws, err)(t)
	b := burst(packet.V311, "ws", reading("WebSocket", 0), &packet.Disconnect{})
	expect(t, "write", ws.Write(patient(t), websocket.MessageBinary, b), nil)
	expect(t, "close", ws.CloseNow(), nil)
	office.Take("readings", "WebSocket")
}

// TestDeadLoginReplacesNobody: it is refused, at the node of the living session and at another one.
func TestDeadLoginReplacesNobody(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows the end of a connection before its last bytes are read")
	}
	proceed := make(chan struct{}, 1) // holds a login up until its client is gone
	backEnd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-proceed:
			_, _ = io.WriteString(w, "{}") // the node reports a broken answer
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(backEnd.Close)
	c := start(t, 2, func(cfg *node.Config) {
		cfg.Webhook = node.Webhook{LoginURL: backEnd.URL, Secret: "a secret of some length"}
	})
	for i, id := range []string{"here", "elsewhere"} {
		proceed <- struct{}{}
		living := c.device(t, 0, hello(id))
		sendAndLeave(t, must(net.Dial("tcp", c.nodes[i].MQTTAddr()))(t), burst(packet.V311, id, reading("stale", 0)))
		proceed <- struct{}{}
		wait.Until(t, "the dead login is refused", func() bool { return strings.Contains(c.metricsOf(t, i), `result="already_online"`) })
		living.Ping()
	}
}
