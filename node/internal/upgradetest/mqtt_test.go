package upgradetest

import (
	"fmt"
	"strings"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/raftfsm"
)

func (c *cluster) hello(id string) packet.Connect {
	return packet.Connect{Version: packet.V5, ClientID: id, CleanStart: true, Password: []byte(c.loginTokens[id])}
}

// servesMQTT checks that nodes of this release refuse MQTT clients until the upgrade, and serve them
// afterwards without a restart.
func (c *cluster) servesMQTT(level uint32) {
	c.t.Helper()
	if level < raftfsm.FilterFeatureLevel {
		for _, n := range c.nodes {
			if !n.listensForMQTT {
				continue
			}
			ack := mqtttest.Dial(c.t, n.mqtt, packet.V5).Login(c.hello("bob"))
			if ack.Reason != packet.ServerUnavailable || !strings.Contains(ack.ReasonString, "cluster upgrade") {
				c.t.Errorf("%s at level %d: %+v", n.name, level, ack)
			}
		}
		return
	}
	bob := mqtttest.Connect(c.t, c.nodes[len(c.nodes)-1].mqtt, c.hello("bob")) // its table may be behind
	for _, n := range c.nodes {
		until(c.t, "the MQTT address of "+n.name, func() error {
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
	c.new.run("raft", "verify")
	ann.Disconnect()
	bob.Disconnect()
}
