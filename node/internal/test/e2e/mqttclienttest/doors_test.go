package mqttclienttest

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// observed is a node in development mode, with its log at the default level.
type observed struct {
	secured
	log logText
}

func observe(t *testing.T, change func(*node.Config)) *observed {
	tier.Long(t, "starts a node")
	o, cfg := &observed{}, config(t)
	change(&cfg)
	n := must(node.Start(patient(t), cfg, slog.New(slog.NewTextHandler(&o.log, nil))))(t)
	t.Cleanup(func() { testcluster.Stop(t, n) })
	api := must(admin.NewClient(admin.ClientConfig{Addrs: []string{n.Addrs().Admin}, Timeout: wait.Patience}))(t)
	t.Cleanup(api.Close)
	o.cluster = &cluster{nodes: []*node.Node{n}, admin: api}
	return o
}

// stepsOf collects the steps of a client, one per line.
func (c *cluster) stepsOf(t *testing.T, id string) *logText {
	steps := &logText{}
	var tracing sync.WaitGroup
	t.Cleanup(tracing.Wait)
	tracing.Go(func() { // until the test ends
		_ = c.admin.Trace(t.Context(), admin.TraceQuery{Client: wire.ClientID{ID: id}}, func(s admin.TraceStep) error {
			_, err := steps.Write([]byte(s.Event + " " + s.Reason + " " + s.Text + "\n"))
			return err
		})
	})
	wait.Until(t, "the trace begins", func() bool { return steps.has(admin.TraceBegan) })
	return steps
}

func (c *cluster) metricsOf(t *testing.T, i int) string {
	defer http.DefaultClient.CloseIdleConnections()
	resp := must(http.Get("http://" + c.nodes[i].Addrs().Admin + "/metrics"))(t)
	defer resp.Body.Close()
	return string(must(io.ReadAll(resp.Body))(t))
}

// remembers reports whether `route get` has an incident of this kind.
func (c *cluster) remembers(t *testing.T, id wire.ClientID, what, reason string) bool {
	route := must(c.admin.Route(patient(t), id, admin.Linearizable, false))(t)
	return slices.ContainsFunc(route.Incidents, func(in admin.Incident) bool { return in.What == what && in.Reason == reason })
}

// TestRefusalsAreSeen: each one is in the trace, the log, a metric and the client's route.
func TestRefusalsAreSeen(t *testing.T) {
	o := observe(t, func(cfg *node.Config) { cfg.MaxPayload = 1000 })
	login := func(t *testing.T, id string) packet.Connect {
		h := packet.Connect{Version: packet.V311, ClientID: id, CleanStart: true}
		return withPassword(h, "", o.token(t, id, time.Hour, "topic:ours/#"))
	}
	try := func(t *testing.T, h packet.Connect) { mqtttest.Dial(t, o.nodes[0].MQTTAddr(), h.Version).Login(h) }
	app := func(t *testing.T, id string) *client.Client {
		cfg := client.Config{Addrs: []string{o.nodes[0].Addrs().ClientTCP}, Client: id, Token: o.token(t, id, time.Hour, "topic:ours")}
		c := must(client.Dial(patient(t), cfg))(t)
		t.Cleanup(func() { expect(t, "close", c.Close(context.Background()), nil) })
		return c
	}
	for _, c := range []struct {
		id, what, reason, names, metric string
		provoke                         func(t *testing.T, id string)
	}{
		{"subscriber", "subscription", "forbidden", "theirs/filter", "refused_subscriptions", func(t *testing.T, id string) {
			subscribeReason(o.device(t, 0, login(t, id)), "theirs/filter")
		}},
		{"publisher", "message", "forbidden", "theirs/topic", "refused_messages", func(t *testing.T, id string) {
			o.device(t, 0, login(t, id)).Publish("theirs/topic", "", 0)
		}},
		{"camera", "message", "too_large", "200000 bytes", "refused_messages", func(t *testing.T, id string) {
			o.device(t, 0, login(t, id)).Publish("ours/picture", strings.Repeat("x", 200_000), 1)
		}},
		{"bridge", "will", "forbidden", "$SYS/state", "refused_wills", func(t *testing.T, id string) {
			h := login(t, id)
			h.Will = &packet.Will{Topic: "$SYS/state"}
			try(t, h)
		}},
		{"twin", "session", "replaced", "logged in elsewhere", "closes", func(t *testing.T, id string) {
			o.device(t, 0, login(t, id))
			o.device(t, 0, login(t, id)).Disconnect()
		}},
		{"exotic", "login", "protocol_error", "no authentication methods", "logins", func(t *testing.T, id string) {
			h := hello(id)
			h.AuthMethod = packet.Some("SCRAM")
			try(t, h)
		}},
		{"joiner", "request", "forbidden", "their-group", "refused_requests", func(t *testing.T, id string) {
			expect(t, "refused", app(t, id).Join(patient(t), "their-group") != nil, true)
		}},
	} {
		t.Run(c.id, func(t *testing.T) {
			steps := o.stepsOf(t, c.id)
			c.provoke(t, c.id)
			wait.Until(t, "the trace has it", func() bool { return steps.has(c.reason) && steps.has(c.names) })
			wait.Until(t, "the log has it", func() bool { return o.log.has("client="+c.id) && o.log.has(c.names) })
			counted := slices.ContainsFunc(strings.Split(o.metricsOf(t, 0), "\n"), func(line string) bool {
				return strings.HasPrefix(line, "imroute_"+c.metric+"_total{") && strings.Contains(line, c.reason)
			})
			expect(t, "counted", counted, true)
			if c.id != "twin" { // its successor has ended since
				expect(t, "remembered", o.remembers(t, wire.ClientID{ID: c.id}, c.what, c.reason), true)
			}
		})
	}
}

// TestRouteOfAnAbsentClient: any node finds out why it is gone, but only within its tenant.
func TestRouteOfAnAbsentClient(t *testing.T) {
	c := start(t, 2, nil)
	for i, id := range []string{"first", "second"} {
		device := c.device(t, i, hello(id))
		device.Send(new(hello(id)))
		device.ExpectClose(packet.ProtocolError)
		wait.Until(t, "its route says why", func() bool { return c.remembers(t, wire.ClientID{ID: id}, "session", "protocol_error") })
		expect(t, "in another tenant", c.remembers(t, wire.ClientID{Tenant: "other", ID: id}, "session", "protocol_error"), false)
	}
}

// TestDoorsBeforeTheLogin: what fails before a client has named itself is in the log, at each port.
func TestDoorsBeforeTheLogin(t *testing.T) {
	ca := newAuthority(t)
	o := observe(t, func(cfg *node.Config) {
		cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = ca.files(t, "node")
		cfg.LoginTimeout = 2 * time.Second
	})
	n := o.nodes[0]
	for name, addr := range map[string]string{"MQTT": n.MQTTAddr(), "SDK": n.Addrs().ClientTCP, "WebSocket": n.Addrs().ClientWS} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			silent := must(net.Dial("tcp", addr))(t)
			defer silent.Close()
			expect(t, "deadline", silent.SetDeadline(time.Now().Add(50*time.Second)), nil) // before the default
			must(io.Copy(io.Discard, silent))(t)
		})
	}
	t.Run("log", func(t *testing.T) {
		t.Parallel()
		old := &tls.Config{
			RootCAs: ca.pool, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_3DES_EDE_CBC_SHA},
		}
		for addr, line := range map[string]string{n.MQTTAddr(): "transport=mqtt", n.Addrs().ClientWS: "connection refused"} {
			wait.Until(t, "the log names the cipher: "+line, func() bool {
				_, err := tls.Dial("tcp", addr, old)
				return err != nil && o.log.hasLine(line, "no cipher suite")
			})
		}
		for _, line := range []string{"session login", "connection refused"} {
			wait.Until(t, "the log has the time-out: "+line, func() bool { return o.log.hasLine(line, "login_timeout") })
		}
	})
}

func (l *logText) hasLine(this, that string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(strings.Split(l.text.String(), "\n"), func(line string) bool {
		return strings.Contains(line, this) && strings.Contains(line, that)
	})
}
