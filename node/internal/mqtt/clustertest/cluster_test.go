package clustertest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

const patience = mqtttest.Patience

// cluster is nodes in development mode, and a client of the first one's API.
type cluster struct {
	nodes []*node.Node
	api   *admin.Client
}

// start runs a cluster until the test ends. change may be nil.
func start(t *testing.T, size int, change func(*node.Config)) *cluster {
	t.Helper()
	c := &cluster{}
	for i := range size {
		free := node.Bind{Bind: "127.0.0.1:0"}
		cfg := node.Config{
			Name: fmt.Sprint("n", i+1), Data: t.TempDir(), Bootstrap: i == 0, Dev: true, MinFreeDisk: 1,
			Mesh: free, ClientTCP: free, ClientWS: free, Admin: free, MQTT: free,
			Timings: node.Timings{Lease: 20 * time.Second, Quiet: 30 * time.Second},
		}
		if i > 0 {
			token, err := c.api.CreateToken(t.Context(), admin.JoinTokenRequest{})
			check(t, err)
			cfg.Join, cfg.Token = []string{c.nodes[0].Addrs().Mesh}, token.Token
		}
		if change != nil {
			change(&cfg)
		}
		n, err := node.Start(t.Context(), cfg, nil)
		check(t, err)
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			check(t, n.Close(ctx))
		})
		c.nodes = append(c.nodes, n)
		if i == 0 {
			c.api, err = admin.NewClient(admin.ClientConfig{Addrs: []string{n.Addrs().Admin}, Timeout: patience})
			check(t, err)
			t.Cleanup(c.api.Close)
		}
	}
	return c
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func until(t *testing.T, what string, cond func() bool) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for late := time.After(patience); !cond(); {
		select {
		case <-tick.C:
		case <-late:
			t.Fatalf("gave up waiting for %s", what)
		}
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
	if testing.Short() {
		t.Skip("long: three nodes with a store")
	}
	c := start(t, 3, nil)
	t.Run("SUBACK covers all nodes", c.subackCoversAllNodes)
	t.Run("order across topics", c.orderAcrossTopics)
	t.Run("topics that are no groups", c.topicsThatAreNoGroups)
	t.Run("shares", c.shares)
	t.Run("meeting the SDK", c.meetingTheSDK)
	t.Run("stored group messages", c.storedGroupMessages)
	t.Run("shares with both kinds of members", c.mixedShares)
	t.Run("private groups", c.privateGroups)
	t.Run("looking at a client", c.lookingAtAClient)
	t.Run("trace", c.trace)
	t.Run("kick and ban", c.kickAndBan)
	t.Run("rebalance", c.rebalance)
	t.Run("drain", c.drain)
}
