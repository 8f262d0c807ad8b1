package mqttclienttest

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/auth"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// The listeners of a node in TestListeners.
const (
	plainPort = iota
	tlsPort
	socketPort
	idPort       // the certificate is the client's id
	idSocketPort // likewise
	gatePort     // needs a certificate and a password
)

// listening is a node with several listeners, and without --mqtt.
type listening struct {
	*cluster
	ca  *authority
	crl string
}

func TestListeners(t *testing.T) {
	l := &listening{ca: newAuthority(t)}
	l.crl = writePEM(t, "X509 CRL", l.ca.revoke(t))
	certFile, keyFile := l.ca.files(t, "server")
	own := "127.0.0.1:0?cert=" + certFile + "&key=" + keyFile
	l.cluster = start(t, 1, func(cfg *node.Config) {
		cfg.Dev, cfg.MQTT.Bind = false, ""
		cfg.MQTTOptions = node.MQTTOptions{ClientCA: l.ca.file, ClientCRL: l.crl, Listeners: []string{
			plainPort:    "mqtt://127.0.0.1:0",
			tlsPort:      "mqtts://" + own,
			socketPort:   "ws://127.0.0.1:0",
			idPort:       "mqtts://" + own + "&client-cert=required",
			idSocketPort: "wss://" + own + "&client-cert=required",
			gatePort:     "mqtts://" + own + "&client-cert=required&identity=none",
		}}
	})
	l.openGroups(t)
	t.Run("one broker", l.areOneBroker)
	t.Run("rules", l.keepTheirRules)
	t.Run("revocation", l.revocation)
	t.Run("3.1", l.speak31)
	t.Run("$SYS", l.sysTopics)
	t.Run("Mosquitto's clients", l.mosquittoClients)
	t.Run("bridges", l.bridges)
}

// revoke returns a revocation list in DER.
func (a *authority) revoke(t *testing.T, certs ...tls.Certificate) []byte {
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, cert := range certs {
		serial := must(x509.ParseCertificate(cert.Certificate[0]))(t).SerialNumber
		entry := x509.RevocationListEntry{SerialNumber: serial, RevocationTime: time.Now()}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, entry)
	}
	signer := *a.cert
	signer.KeyUsage = x509.KeyUsageCRLSign
	return must(x509.CreateRevocationList(rand.Reader, list, &signer, a.key))(t)
}

func (l *listening) addr(port int) string {
	_, addr, _ := strings.Cut(l.nodes[0].MQTTListeners()[port], "://")
	return addr
}

// dial opens a connection to a listener. A WebSocket comes from a foreign page, unless it has a certificate.
func (l *listening) dial(t *testing.T, port int, certs ...tls.Certificate) (net.Conn, error) {
	url, conf := l.nodes[0].MQTTListeners()[port], &tls.Config{RootCAs: l.ca.pool, Certificates: certs}
	switch scheme, addr, _ := strings.Cut(url, "://"); scheme {
	case "mqtt":
		return net.Dial("tcp", addr)
	case "mqtts":
		return tls.Dial("tcp", addr, conf)
	}
	options := &websocket.DialOptions{
		Subprotocols: []string{"mqtt"}, HTTPClient: &http.Client{Transport: &http.Transport{TLSClientConfig: conf}},
	}
	if len(certs) == 0 {
		options.HTTPHeader = http.Header{"Origin": {"https://dashboard.example.com"}}
	}
	ws, _, err := websocket.Dial(patient(t), url+"/v1/ws", options)
	if err != nil {
		return nil, err
	}
	return websocket.NetConn(t.Context(), ws, websocket.MessageBinary), nil
}

// login returns the client whatever the CONNACK says.
func (l *listening) login(t *testing.T, port int, h packet.Connect, certs ...tls.Certificate) *mqtttest.Client {
	t.Helper()
	c := mqtttest.Over(t, must(l.dial(t, port, certs...))(t), h.Version)
	c.Login(h)
	return c
}

// expectNoHandshake checks that a client does not get as far as a CONNACK.
func (l *listening) expectNoHandshake(t *testing.T, port int, certs ...tls.Certificate) {
	t.Helper()
	conn, err := l.dial(t, port, certs...)
	if err != nil {
		return
	}
	_, _ = conn.Write(new(l.withToken(t, hello("any"), "")).Append(nil, packet.V5)) // the node may have closed
	expect(t, "packets", len(mqtttest.Over(t, conn, packet.V5).Rest()), 0)
}

// withToken gives a client a token for these topics, or without limits.
func (l *listening) withToken(t *testing.T, h packet.Connect, tenant string, patterns ...string) packet.Connect {
	var lists auth.Lists
	if patterns != nil {
		lists = auth.Lists{Send: &patterns, Join: &patterns}
	}
	token := must(l.admin.ClientToken(patient(t), wire.ClientID{Tenant: tenant, ID: h.ClientID}, time.Hour, lists))(t)
	return withPassword(h, "user", token.Token)
}

func (l *listening) areOneBroker(t *testing.T) {
	expect(t, "advertised", l.nodes[0].Addrs().MQTT, l.addr(plainPort))
	clients := []*mqtttest.Client{
		l.login(t, plainPort, l.withToken(t, hello("plain"), "")),
		l.login(t, tlsPort, l.withToken(t, hello("tls"), "")),
		l.login(t, socketPort, l.withToken(t, hello("socket"), "")),
		l.login(t, idPort, hello("any"), l.ca.issue(t, "pump")),
		l.login(t, idSocketPort, hello("any"), l.ca.issue(t, "panel")),
		l.login(t, gatePort, l.withToken(t, hello("gate"), ""), l.ca.issue(t, "shared")),
	}
	for _, c := range clients {
		c.Subscribe("news", 1)
	}
	clients[0].Publish("news", "hello", 1)
	for _, c := range clients {
		c.Take("news", "hello")
	}
	clients[idSocketPort].Subscribe("$u/panel", 1)
	clients[gatePort].Subscribe("$u/gate", 1)
}

func (l *listening) keepTheirRules(t *testing.T) {
	cert := l.ca.issue(t, "pump")
	for _, port := range []int{idPort, idSocketPort, gatePort} {
		l.expectNoHandshake(t, port)
		l.expectNoHandshake(t, port, newAuthority(t).issue(t, "pump"))
	}
	for _, port := range []int{tlsPort, gatePort} {
		expect(t, "only a certificate", l.login(t, port, hello("pump"), cert).Connack.Reason, packet.NotAuthorized)
	}

	options := &websocket.DialOptions{Subprotocols: []string{"mqtt"}}
	if _, _, err := websocket.Dial(patient(t), "ws://"+l.nodes[0].Addrs().ClientWS+"/mqtt", options); err == nil {
		t.Error("the SDKs' port takes MQTT without --mqtt")
	}
	page := must(http.Get("http://" + l.addr(socketPort) + "/imroute.js"))(t)
	defer page.Body.Close()
	expect(t, "a page at an MQTT port", page.StatusCode, http.StatusBadRequest)

	conf := &tls.Config{RootCAs: l.ca.pool, Certificates: []tls.Certificate{cert}}
	options.HTTPClient = &http.Client{Transport: &http.Transport{TLSClientConfig: conf, DisableKeepAlives: true}}
	options.HTTPHeader = http.Header{"Origin": {"https://foreign.example.com"}}
	if _, answer, _ := websocket.Dial(patient(t), "wss://"+l.addr(idSocketPort), options); answer == nil || answer.StatusCode != 403 {
		t.Errorf("a foreign page with the browser's certificate: %+v", answer)
	}
}

func (l *listening) revocation(t *testing.T) {
	lost, kept := l.ca.issue(t, "lost"), l.ca.issue(t, "kept")
	open := []*mqtttest.Client{
		l.login(t, idPort, hello("lost/1"), lost),
		l.login(t, idSocketPort, hello("lost/2"), lost),
		l.login(t, gatePort, l.withToken(t, hello("thief"), ""), lost),
	}
	innocent := l.login(t, idPort, hello("kept"), kept)
	if err := os.Rename(writePEM(t, "X509 CRL", l.ca.revoke(t, lost)), l.crl); err != nil {
		t.Fatal(err)
	}
	l.nodes[0].Reload()
	for _, c := range open {
		c.ExpectClose(packet.NotAuthorized)
	}
	for _, port := range []int{idPort, idSocketPort, gatePort} {
		l.expectNoHandshake(t, port, lost)
	}
	innocent.Ping()
	l.login(t, idPort, hello("kept/2"), kept).Ping()
}

func (l *listening) speak31(t *testing.T) {
	h := l.withToken(t, packet.Connect{Version: packet.V311, V31: true, ClientID: "an-id-of-more-than-23-characters"}, "")
	c := l.login(t, plainPort, h)
	again := func(p packet.Packet) {
		b := p.Append(nil, packet.V311)
		b[0] |= 0x08 // DUP
		c.SendBytes(b)
	}
	again(&packet.Subscribe{PacketID: 1, Subscriptions: []packet.Subscription{{Filter: "old", QoS: 1}}})
	c.Expect(packet.SUBACK)
	c.Send(&packet.Publish{Topic: "other", QoS: 2, PacketID: 2})
	c.ExpectAck(packet.PUBREC, 2)
	again(&packet.Ack{Kind: packet.PUBREL, PacketID: 2})
	c.ExpectAck(packet.PUBCOMP, 2)
	c.Disconnect()

	l.login(t, plainPort, l.withToken(t, hello("new"), "")).Publish("old", "kept", 1)
	c = l.login(t, socketPort, h)
	expect(t, "a flag that 3.1 lacks", c.Connack.SessionPresent, false)
	c.Take("old", "kept")

	h.ClientID, h.CleanStart = "", true
	expect(t, "no id", l.login(t, plainPort, h).Connack.Reason, packet.ClientIDNotValid)
}

// TestPlainBesideTLS: --mqtt keeps the node's certificate, which a plain listener does not get.
func TestPlainBesideTLS(t *testing.T) {
	l := &listening{ca: newAuthority(t)}
	l.cluster = start(t, 1, func(cfg *node.Config) {
		cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = l.ca.files(t, "server")
		cfg.MQTTOptions.Listeners = []string{"mqtt://127.0.0.1:0", "mqtts://127.0.0.1:0"}
	})
	expect(t, "advertised", "mqtts://"+l.nodes[0].MQTTAddr(), l.nodes[0].MQTTListeners()[0])
	for port := range 3 {
		l.login(t, port, hello("any")).Ping()
	}
}
