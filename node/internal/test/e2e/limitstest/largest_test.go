package limitstest

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

// This file tries the largest payload together with the longest names, from one node to another.

// highestPayload returns the --max-payload to try. With the race detector, 16 MiB may take longer from
// one node to another than a read of the store allows.
func highestPayload() int {
	if !tier.RunsLong() || raceEnabled {
		return 3 << 20
	}
	return 16 << 20
}

// pair is two nodes. The first one writes to the store.
type pair struct {
	nodes   [2]*node.Node
	api     *admin.Client // of the second node
	payload []byte        // of the largest size; no text
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startPair(t *testing.T, maxPayload int, change func(*node.Config)) *pair {
	t.Helper()
	p := &pair{payload: bytes.Repeat([]byte{0xff, 1}, maxPayload/2)}
	for i := range p.nodes {
		p.nodes[i] = start(t, func(cfg *node.Config) {
			cfg.Name, cfg.MaxPayload, cfg.MQTT = fmt.Sprint("n", i+1), maxPayload, cfg.Admin
			cfg.Timings.Heartbeat, cfg.Timings.Election = 0, 0
			if i > 0 {
				token, err := p.api.CreateToken(t.Context(), admin.JoinTokenRequest{})
				must(t, err)
				cfg.Bootstrap, cfg.Join, cfg.Token = false, []string{p.nodes[0].Addrs().Mesh}, token.Token
			}
			change(cfg)
		})
		api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{p.nodes[i].Addrs().Admin}, Timeout: patience})
		must(t, err)
		t.Cleanup(api.Close)
		p.api = api
	}
	return p
}

func TestLargestPayload(t *testing.T) {
	p := startPair(t, highestPayload(), func(*node.Config) {})
	t.Run("SDK over TCP", func(t *testing.T) {
		p.betweenClients(t, "tcp", p.nodes[0].Addrs().ClientTCP, p.nodes[1].Addrs().ClientTCP)
	})
	t.Run("SDK over WebSocket", func(t *testing.T) {
		p.betweenClients(t, "ws", "ws://"+p.nodes[0].Addrs().ClientWS, "ws://"+p.nodes[1].Addrs().ClientWS)
	})
	t.Run("HTTP", p.fromBackEnd)
	t.Run("stored conversation", p.inConversation)
	t.Run("MQTT 3.1.1", func(t *testing.T) { p.overMQTT(t, packet.V311) })
	t.Run("MQTT 5", func(t *testing.T) { p.overMQTT(t, packet.V5) })
	t.Run("persistent groups", p.joinAtOnce)
}

func TestLargestPayloadInPostgreSQL(t *testing.T) {
	tier.Long(t, "two nodes and a database")
	database := pgrig.Start(t)
	p := startPair(t, highestPayload(), func(cfg *node.Config) { cfg.Store = database.URL("imroute") })
	t.Run("stored conversation", p.inConversation)
	t.Run("MQTT 3.1.1", func(t *testing.T) { p.overMQTT(t, packet.V311) })
	t.Run("persistent groups", p.joinAtOnce)
}

func longest(prefix string) string { return prefix + strings.Repeat("n", wire.MaxClientID-len(prefix)) }

var (
	longestTenant = strings.Repeat("t", wire.MaxTenant)
	longestTrace  = "01-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01-" + strings.Repeat("a", 72)
)

func dialLongest(t *testing.T, addr, prefix string) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), client.Config{Addrs: []string{addr}, Client: longest(prefix), Tenant: longestTenant})
	must(t, err)
	t.Cleanup(func() { _ = c.Close(t.Context()) }) // the context has ended, so this waits for no node
	return c
}

func receives(t *testing.T, c *client.Client, payload []byte) client.Message {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	m, err := c.Receive(ctx)
	must(t, err)
	if !bytes.Equal(m.Payload, payload) {
		t.Fatalf("got %d bytes that differ from the %d that were sent", len(m.Payload), len(payload))
	}
	return m
}

func wantTooLarge(t *testing.T, err error) {
	t.Helper()
	if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.TooLarge {
		t.Errorf("one byte more: %v", err)
	}
}

func (p *pair) betweenClients(t *testing.T, prefix, here, there string) {
	from, to := dialLongest(t, here, prefix+"-from"), dialLongest(t, there, prefix+"-to")
	group, service, wait := longest(prefix+"-group"), longest(prefix+"-service"), client.WithTimeout(time.Minute)
	must(t, to.Join(t.Context(), group))
	escaped := make([]byte, len(p.payload)) // JSON takes six bytes for each
	for address, payload := range map[client.Address][]byte{client.ToClient(to.ID().ID): escaped, client.ToGroup(group): p.payload} {
		_, err := from.SendTo(t.Context(), address, payload, wait, client.WithTrace(longestTrace))
		must(t, err)
		if m := receives(t, to, payload); m.Trace != longestTrace {
			t.Errorf("the trace context is %q", m.Trace)
		}
	}
	for _, payload := range [][]byte{{1}, p.payload, {2}} { // none waits for the one before
		_, err := from.SendTo(t.Context(), client.ToGroup(group), payload, wait, client.WithAck(wire.AckNone))
		must(t, err)
	}
	for _, payload := range [][]byte{{1}, p.payload, {2}} {
		receives(t, to, payload)
	}
	_, err := to.Serve(t.Context(), service, func(_ context.Context, r client.Request) ([]byte, error) { return r.Payload, nil })
	must(t, err)
	reply, err := from.Request(t.Context(), client.ToService(service), p.payload, wait)
	if err != nil || !bytes.Equal(reply.Payload, p.payload) {
		t.Errorf("the reply has %d bytes: %v", len(reply.Payload), err)
	}
	_, err = from.Send(t.Context(), to.ID().ID, make([]byte, len(p.payload)+1))
	wantTooLarge(t, err)
}

func (p *pair) fromBackEnd(t *testing.T) {
	to := dialLongest(t, p.nodes[0].Addrs().ClientTCP, "http-to")
	m := admin.SendRequest{Tenant: longestTenant, From: longest("api"), To: to.ID().ID, TimeoutMS: 60_000}
	m.PayloadB64 = new(base64.StdEncoding.EncodeToString(p.payload))
	_, err := p.api.Send(t.Context(), m)
	must(t, err)
	receives(t, to, p.payload)
	m.PayloadB64 = new(base64.StdEncoding.EncodeToString(make([]byte, len(p.payload)+1)))
	_, err = p.api.Send(t.Context(), m)
	if e, ok := errors.AsType[*admin.Error](err); !ok || e.Status != admin.StatusTooLarge {
		t.Errorf("one byte more: %v", err)
	}
}

// inConversation also forwards as many messages as the room for their names allows.
func (p *pair) inConversation(t *testing.T) {
	const maxStored = 1 << 20
	from, to := dialLongest(t, "ws://"+p.nodes[1].Addrs().ClientWS, "stored-from"), longest("stored-to")
	payload, wait := make([]byte, maxStored), client.WithTimeout(time.Minute)
	var refs []client.Ref
	for range 15 {
		r, err := from.Send(t.Context(), to, nil, client.Keep(), wait)
		must(t, err)
		refs = append(refs, client.Ref{Kind: wire.ToClient, To: to, Seq: r.Seq})
	}
	_, err := from.Send(t.Context(), to, payload, client.Keep(), client.PassOn(refs...), client.WithTrace(longestTrace), wait)
	must(t, err)
	page, err := from.History(t.Context(), client.ToUser(to), client.Page{Limit: 1})
	if err != nil || len(page) != 1 || !bytes.Equal(page[0].Payload, payload) {
		t.Errorf("the history has %d messages: %v", len(page), err)
	}
	_, err = from.Send(t.Context(), to, make([]byte, maxStored+1), client.Keep(), wait)
	wantTooLarge(t, err)
}

// overMQTT publishes one message that is live, shared, queued and retained.
func (p *pair) overMQTT(t *testing.T, version packet.Version) {
	topic := fmt.Sprint(version, "/")
	filter := topic + "#"
	topic += strings.Repeat("t", packet.MaxString-len(topic))
	connect := func(at int, id string, clean bool) *mqtttest.Client {
		hello := packet.Connect{Version: packet.V311, ClientID: longest(fmt.Sprint(id, byte(version))), CleanStart: clean}
		if id == "publisher" {
			hello.Version = version
		}
		return mqtttest.Connect(t, p.nodes[at].MQTTAddr(), hello)
	}
	live, member, away := connect(0, "live", true), connect(0, "member", true), connect(1, "away", false)
	live.Subscribe(filter, 0)
	member.Subscribe("$share/s/"+filter, 1)
	away.Subscribe(filter, 1)
	away.Disconnect()

	m := packet.Publish{Topic: topic, QoS: 1, Retain: true, Payload: p.payload}
	if version == packet.V5 { // the limit is for the whole packet
		m.Properties.CorrelationData = make([]byte, packet.MaxString)
		m.Payload = m.Payload[m.Size(version)-len(p.payload):]
	}
	publisher := connect(1, "publisher", true)
	publisher.PublishWith(m)
	late := connect(1, "late", true)
	late.Subscribe(filter, 1)
	for name, c := range map[string]*mqtttest.Client{"live": live, "shared": member, "queued": connect(1, "away", false), "retained": late} {
		got := c.Receive()
		if got.Topic != topic || !bytes.Equal(got.Payload, m.Payload) {
			t.Errorf("%s: a topic of %d bytes and a payload of %d", name, len(got.Topic), len(got.Payload))
		}
		c.Acknowledge(got)
	}
}
