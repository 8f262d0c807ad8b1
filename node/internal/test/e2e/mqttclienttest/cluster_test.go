package mqttclienttest

import (
	"context"
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// cluster is a few nodes in this process.
type cluster struct {
	nodes []*node.Node
	admin *admin.Client
}

// start starts nodes in development mode, unless change says otherwise.
func start(t testing.TB, count int, change func(*node.Config)) *cluster {
	t.Helper()
	tier.Long(t, "starts a cluster")
	c := testcluster.Start(t, count, testcluster.WithMQTT, change)
	return &cluster{nodes: c.Nodes, admin: c.Admin}
}

func config(t testing.TB) node.Config {
	cfg := testcluster.Config(t)
	testcluster.WithMQTT(&cfg)
	return cfg
}

// must returns a function that fails a test if err is not nil, and otherwise returns value.
func must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func patient(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*mqtttest.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// hello is a CONNECT of MQTT 5 for a clean session.
func hello(id string) packet.Connect {
	return packet.Connect{Version: packet.V5, ClientID: id, CleanStart: true}
}

// persistent is hello for a session that outlives the connection.
func persistent(id string) packet.Connect {
	return packet.Connect{Version: packet.V5, ClientID: id, SessionExpiry: 3600}
}

// device connects an MQTT client to node i.
func (c *cluster) device(t testing.TB, i int, hello packet.Connect) *mqtttest.Client {
	t.Helper()
	return mqtttest.Connect(t, c.nodes[i].MQTTAddr(), hello)
}

// sdk connects a client of the Go SDK to node i.
func (c *cluster) sdk(t testing.TB, i int, id string) *client.Client {
	t.Helper()
	cfg := client.Config{Addrs: []string{c.nodes[i].Addrs().ClientTCP}, Client: id, Timeout: mqtttest.Timeout}
	app := must(client.Dial(patient(t), cfg))(t)
	t.Cleanup(func() { _ = app.Close(context.Background()) }) // the node may have ended the session
	return app
}

// subscribeReason returns the answer to one subscription with QoS 1.
func subscribeReason(c *mqtttest.Client, filter string) packet.Reason {
	return c.TrySubscribe(packet.Subscribe{Subscriptions: []packet.Subscription{{Filter: filter, QoS: 1}}}).Reasons[0]
}

// publishReason returns the answer to a message with QoS 1.
func publishReason(c *mqtttest.Client, topic string) packet.Reason {
	return c.TryPublish(packet.Publish{Topic: topic, QoS: 1, Payload: []byte("x")})
}

// property returns the values of a user property, joined by commas.
func property(p *packet.Publish, name string) string {
	var values []string
	for _, user := range p.Properties.User {
		if user.Name == name {
			values = append(values, user.Value)
		}
	}
	return strings.Join(values, ",")
}

func expect[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// openGroups lets clients with plain tokens use every topic.
func (c *cluster) openGroups(t testing.TB) {
	t.Helper()
	if err := c.admin.SetGroupDefault(t.Context(), admin.EveryTenant, admin.AccessOpen); err != nil {
		t.Fatal(err)
	}
}
