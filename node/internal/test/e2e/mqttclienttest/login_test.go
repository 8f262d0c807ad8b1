package mqttclienttest

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/auth"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

// secured is a node with TLS, a login webhook and an authority for client certificates.
type secured struct {
	*cluster
	ca    *authority
	asked atomic.Int64 // questions to the webhook
}

func TestLogins(t *testing.T) {
	s := &secured{ca: newAuthority(t)}
	backEnd := httptest.NewServer(s)
	t.Cleanup(backEnd.Close)
	s.cluster = start(t, 1, func(cfg *node.Config) {
		cfg.Dev = false
		cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = s.ca.files(t, "server")
		cfg.Webhook = node.Webhook{LoginURL: backEnd.URL, Secret: "a secret of some length"}
		cfg.MQTTOptions = node.MQTTOptions{ClientCA: s.ca.file, CertTopics: []string{"devices/%c/#"}}
	})
	s.openGroups(t)
	t.Run("token", s.withToken)
	t.Run("ids", s.idsOfTokens)
	t.Run("password", s.withPassword)
	t.Run("certificate", s.withCertificate)
	t.Run("refusals", s.refusals)
	t.Run("expiry", s.tokenExpires)
	t.Run("fewer rights", s.resumeWithFewerRights)
}

// ServeHTTP is the login webhook. Like one that was written before passwords, it allows every login
// that it does not understand.
func (s *secured) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.asked.Add(1)
	var q struct {
		Login struct{ Client, Username, Password string }
	}
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	answer := "{}"
	switch login := q.Login; {
	case login.Username == "sensor" && login.Password == "eye.of.newt":
		answer = `{"client":"sensor-7","tenant":"acme","send":["topic:devices/%c/#"],"join":["topic:devices/%c/#"]}`
	case login.Username == "sensor":
		w.WriteHeader(http.StatusUnauthorized)
	case login.Username == "fired", login.Client == "revoked":
		w.WriteHeader(http.StatusForbidden)
	case login.Username == "unlucky":
		w.WriteHeader(http.StatusInternalServerError)
	}
	_, _ = io.WriteString(w, answer) // the node reports a broken answer
}

// login connects over TLS, and returns the client whatever the CONNACK says.
func (s *secured) login(t *testing.T, h packet.Connect, certificates ...tls.Certificate) *mqtttest.Client {
	t.Helper()
	conf := &tls.Config{RootCAs: s.ca.pool, Certificates: certificates}
	c := mqtttest.Over(t, must(tls.Dial("tcp", s.nodes[0].MQTTAddr(), conf))(t), h.Version)
	c.Login(h)
	return c
}

func withPassword(h packet.Connect, user, password string) packet.Connect {
	h.UserName, h.Password = packet.Some(user), []byte(password)
	return h
}

// token returns a token for these topics, or without limits.
func (s *secured) token(t *testing.T, subject string, ttl time.Duration, patterns ...string) string {
	var lists auth.Lists
	if patterns != nil {
		lists = auth.Lists{Send: &patterns, Join: &patterns}
	}
	return must(s.admin.ClientToken(patient(t), wire.ClientID{ID: subject}, ttl, lists))(t).Token
}

// expectConfined checks that a client has the topics of one device, and no others.
func expectConfined(t *testing.T, c *mqtttest.Client, id string) {
	t.Helper()
	expect(t, "CONNACK "+c.Connack.ReasonString, c.Connack.Reason, packet.Success)
	for _, filter := range []string{"#", "devices/+/state", "devices/other/#", "$share/g/devices/#"} {
		expect(t, filter, subscribeReason(c, filter), packet.NotAuthorized)
	}
	expect(t, "foreign topic", publishReason(c, "devices/other/state"), packet.NotAuthorized)
	expect(t, "direct message", publishReason(c, "$u/other"), packet.NotAuthorized)
	c.Subscribe("$u/"+id, 1)
	c.Subscribe("devices/"+id+"/#", 1)
	c.Publish("devices/"+id+"/state", "on", 1)
	c.Take("devices/"+id+"/state", "on")
}

func (s *secured) withToken(t *testing.T) {
	token := s.token(t, "alice", time.Hour, "topic:devices/%c/#")
	expectConfined(t, s.login(t, withPassword(hello("p1"), "", token)), "alice/p1")

	h := withPassword(hello("p2"), "", token)
	h.Will = &packet.Will{Topic: "devices/other/state"}
	expect(t, "foreign will", s.login(t, h).Connack.Reason, packet.NotAuthorized)

	h.Will, h.Version = nil, packet.V311
	old := s.login(t, h)
	expect(t, "3.1.1", subscribeReason(old, "#"), packet.UnspecifiedError)
	old.Send(&packet.Publish{Topic: "devices/other/state", QoS: 1, PacketID: 1})
	old.ExpectAck(packet.PUBACK, 1) // that version cannot be told
	old.Ping()
}

func (s *secured) idsOfTokens(t *testing.T) {
	for _, c := range []struct{ subject, asked, want string }{
		{"bob", "bob", "bob"},
		{"bob", "p1", "bob/p1"},
		{"bob", "bob/p2", "bob/p2"},
		{"bob", "carol", "bob/carol"},
		{"bob", "carol/p1", "bob/carol%2Fp1"},
		{"bob/tv", "anything", "bob/tv"},
	} {
		device := s.login(t, withPassword(hello(c.asked), "ignored", s.token(t, c.subject, time.Hour)))
		device.Subscribe("$u/"+c.want, 0)
	}
	token := s.token(t, "bob", time.Hour)
	long := hello(strings.Repeat("x", wire.MaxClientID))
	expect(t, "too long with the user", s.login(t, withPassword(long, "", token)).Connack.Reason, packet.Success)
	ofLongUser := s.token(t, strings.Repeat("b", wire.MaxClientID-2), time.Hour)
	expect(t, "no room for a device", s.login(t, withPassword(long, "", ofLongUser)).Connack.Reason, packet.ClientIDNotValid)
	assigned := s.login(t, withPassword(hello(""), "", token)).Connack.AssignedClientID
	expect(t, "assigned id "+assigned, strings.HasPrefix(assigned, "bob/"), true)
}

func (s *secured) withPassword(t *testing.T) {
	neighbour := s.login(t, withPassword(hello("n"), "", s.token(t, "n", time.Hour)))
	neighbour.Subscribe("devices/#", 1)
	before := s.asked.Load()
	c := s.login(t, withPassword(hello("whatever"), "sensor", "eye.of.newt"))
	expect(t, "questions to the webhook", s.asked.Load()-before, 1)
	expectConfined(t, c, "sensor-7")
	neighbour.Publish("devices/last", "only this tenant's", 1)
	neighbour.Take("devices/last", "only this tenant's")
}

func (s *secured) withCertificate(t *testing.T) {
	expectConfined(t, s.login(t, hello("somebody-else"), s.ca.issue(t, "valve")), "valve")
	expect(t, "refused by the webhook", s.login(t, hello(""), s.ca.issue(t, "revoked")).Connack.Reason, packet.NotAuthorized)

	forged := newAuthority(t).issue(t, "valve")
	conf := &tls.Config{RootCAs: s.ca.pool, Certificates: []tls.Certificate{forged}}
	conn := must(tls.Dial("tcp", s.nodes[0].MQTTAddr(), conf))(t) // TLS 1.3 refuses it after the handshake
	h := hello("valve")
	_, _ = conn.Write(h.Append(nil, packet.V5)) // the node may have closed already
	expect(t, "answers to a forged certificate", len(mqtttest.Over(t, conn, packet.V5).Rest()), 0)
}

func (s *secured) refusals(t *testing.T) {
	must(s.admin.Ban(patient(t), wire.ClientID{ID: "troll"}, time.Hour, "spam"))(t)
	h := hello("x")
	for _, c := range []struct {
		what  string
		hello packet.Connect
		want  packet.Reason
	}{
		{"nothing", h, packet.NotAuthorized},
		{"wrong password", withPassword(h, "sensor", "guess"), packet.BadUserNameOrPassword},
		{"password that the webhook has not checked", withPassword(h, "anybody", "guess"), packet.BadUserNameOrPassword},
		{"refused user", withPassword(h, "fired", "sesame"), packet.NotAuthorized},
		{"failing webhook", withPassword(h, "unlucky", "sesame"), packet.ServerBusy},
		{"damaged token", withPassword(h, "", s.token(t, "x", time.Hour)+"A"), packet.BadUserNameOrPassword},
		{"ban", withPassword(h, "", s.token(t, "troll", time.Hour)), packet.Banned},
	} {
		expect(t, c.what, s.login(t, c.hello).Connack.Reason, c.want)
	}
}

func (s *secured) tokenExpires(t *testing.T) {
	var c *mqtttest.Client
	wait.Until(t, "a login is faster than its token", func() bool {
		c = s.login(t, withPassword(hello("x"), "", s.token(t, "brief", 2*time.Second)))
		return c.Connack.Reason == packet.Success
	})
	c.ExpectClose(packet.MaximumConnectTime)
}

func (s *secured) resumeWithFewerRights(t *testing.T) {
	all := s.token(t, "temp", time.Hour)
	c := s.login(t, withPassword(persistent("a"), "", all))
	c.Subscribe("secret/#", 1)
	c.Subscribe("public/#", 1)
	c.Disconnect()
	from := s.login(t, withPassword(hello("b"), "", all))
	from.Publish("secret/x", "queued", 1)

	c = s.login(t, withPassword(persistent("a"), "", s.token(t, "temp", time.Hour, "topic:public/#")))
	expect(t, "session present", c.Connack.SessionPresent, true)
	from.Publish("secret/x", "live", 0)
	from.Publish("public/x", "last", 1)
	c.Take("public/x", "last")
	expect(t, "the forbidden subscription", c.Unsubscribe("secret/#").Reasons[0], packet.NoSubscriptionExisted)
}

func TestBadSettings(t *testing.T) {
	for want, change := range map[string]func(*node.Config){
		"without --mqtt ADDR":    func(c *node.Config) { c.MQTT.Bind, c.MQTTOptions.MaxKeepAlive = "", time.Minute },
		"mqtt: address":          func(c *node.Config) { c.MQTT.Bind = "1883" },
		"needs TLS:":             func(c *node.Config) { c.Dev, c.MQTT = false, node.Bind{Bind: ":1883", Advertise: "example.com"} },
		"--advertise-mqtt":       func(c *node.Config) { c.MQTT.Bind = ":1883" },
		"needs TLS at this node": func(c *node.Config) { c.MQTTOptions.ClientCA = "ca.pem" },
		"give --mqtt-client-ca":  func(c *node.Config) { c.MQTTOptions.CertTopics = []string{"a"} },
		"want 1s to 18h":         func(c *node.Config) { c.MQTTOptions.MaxKeepAlive = 24 * time.Hour },
		"a whole level": func(c *node.Config) {
			c.ClientTLS.CertFile, c.MQTTOptions = "cert.pem", node.MQTTOptions{ClientCA: "ca.pem", CertTopics: []string{"a#"}}
		},
		`without "topic:"`: func(c *node.Config) {
			c.ClientTLS.CertFile, c.MQTTOptions = "cert.pem", node.MQTTOptions{ClientCA: "ca.pem", CertTopics: []string{"topic:a"}}
		},
	} {
		cfg := config(t)
		change(&cfg)
		if _, err := node.New(cfg, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q in it", err, want)
		}
	}
}
