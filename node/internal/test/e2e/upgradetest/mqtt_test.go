package upgradetest

import (
	"fmt"
	"strings"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/raftfsm"
	"imroute/testdata/kit/wait"
)

func (c *cluster) hello(id string) packet.Connect {
	return packet.Connect{Version: packet.V5, ClientID: id, CleanStart: true, Password: []byte(c.loginTokens[id])}
}

// servesMQTT checks that all nodes announce MQTT, and that a message crosses the cluster.
func (c *cluster) servesMQTT() {
	c.t.Helper()
	bob := mqtttest.Connect(c.t, c.nodes[len(c.nodes)-1].mqtt, c.hello("bob")) // its table may be behind
	for _, n := range c.nodes {
		wait.For(c.t, "the MQTT address of "+n.Name, func() error {
			if list := c.new.run("node", "list"); !strings.Contains(list, n.mqtt) {
				return fmt.Errorf("not in\n%s", list)
			}
			return nil
		})
	}
	bob.Subscribe("news/#", 1)
	ann := mqtttest.Connect(c.t, c.nodes[0].mqtt, c.hello("ann"))
	ann.Publish("news/today", "upgraded", 1)
	bob.Take("news/today", "upgraded")
	c.new.verify()
	ann.Disconnect()
	bob.Disconnect()
}

// meter connects a client with a persistent session.
func (c *cluster) meter(at *member) (*mqtttest.Client, *packet.Connack) {
	hello := c.hello("meter")
	hello.CleanStart, hello.SessionExpiry = false, packet.NeverExpires
	meter := mqtttest.Dial(c.t, at.mqtt, packet.V5)
	return meter, meter.Login(hello)
}

// leaveMQTTSession opens all groups, and stores a session and a retained message.
func (c *cluster) leaveMQTTSession() {
	c.t.Helper()
	if c.oldLevel >= raftfsm.PrivateFeatureLevel {
		c.old.run("group", "default", "open")
	}
	meter, _ := c.meter(c.nodes[0])
	meter.Subscribe("orders/#", 2)
	meter.PublishWith(packet.Publish{Topic: "state/meter", Payload: []byte("on"), QoS: 1, Retain: true})
	meter.Disconnect()
}

// resumeMQTTSession has the first node queue a message for the session, and takes it at another one.
func (c *cluster) resumeMQTTSession(at *member) {
	c.t.Helper()
	ann := mqtttest.Connect(c.t, c.nodes[0].mqtt, c.hello("ann"))
	ann.Subscribe("state/#", 1)
	ann.Take("state/meter", "on")
	ann.Publish("orders/1", "for "+at.Name, 2)
	ann.Disconnect()

	meter, ack := c.meter(at)
	if !ack.SessionPresent {
		c.t.Fatalf("the session at %s: %+v", at.Name, ack)
	}
	meter.Take("orders/1", "for "+at.Name)
	meter.Disconnect()
}
