package mqttclustertest

import (
	"context"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

const patience = mqtttest.Timeout

// cluster is nodes in development mode, and a client of the first one's API.
type cluster struct {
	nodes []*node.Node
	api   *admin.Client
}

// start runs a cluster until the test ends. change may be nil.
func start(t *testing.T, size int, change func(*node.Config)) *cluster {
	t.Helper()
	c := testcluster.Start(t, size, testcluster.WithMQTT, change)
	return &cluster{nodes: c.Nodes, api: c.Admin}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// device connects an MQTT client with a clean session to a node, and subscribes with QoS 1.
func (c *cluster) device(t *testing.T, at int, id string, filters ...string) *mqtttest.Client {
	t.Helper()
	d := mqtttest.Connect(t, c.nodes[at].MQTTAddr(), packet.Connect{Version: packet.V5, ClientID: id, CleanStart: true})
	for _, f := range filters {
		d.Subscribe(f, 1)
	}
	return d
}

// persistent connects an MQTT client with a persistent session.
func (c *cluster) persistent(t *testing.T, at int, id string) *mqtttest.Client {
	t.Helper()
	return mqtttest.Connect(t, c.nodes[at].MQTTAddr(), packet.Connect{Version: packet.V5, ClientID: id, SessionExpiry: 3600})
}

// sdk connects a client of the Go SDK.
func (c *cluster) sdk(t *testing.T, at int, id string) *client.Client {
	t.Helper()
	s, err := client.Dial(t.Context(), client.Config{Addrs: []string{c.nodes[at].Addrs().ClientTCP}, Client: id})
	check(t, err)
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	return s
}

// TestThreeNodes shares one cluster among tests that use different ids and topics.
func TestThreeNodes(t *testing.T) {
	tier.Long(t, "three nodes with a store")
	c := start(t, 3, nil)
	t.Run("SUBACK covers all nodes", c.subackCoversAllNodes)
	t.Run("order across topics", c.orderAcrossTopics)
	t.Run("retaining at once", c.retainingAtOnce)
	t.Run("topics that are no groups", c.topicsThatAreNoGroups)
	t.Run("shares", c.shares)
	t.Run("meeting the SDK", c.meetingTheSDK)
	t.Run("stored group messages", c.storedGroupMessages)
	t.Run("shares with both kinds of members", c.mixedShares)
	t.Run("equal parts of a share", c.equalParts)
	t.Run("equal parts of a service", c.equalRequests)
	t.Run("private groups", c.privateGroups)
	t.Run("looking at a client", c.lookingAtAClient)
	t.Run("trace", c.trace)
	t.Run("kick and ban", c.kickAndBan)
	t.Run("rebalance", c.rebalance)
	t.Run("drain", c.drain)
}
