package conformance

import (
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// violationChecks send each bad packet to a node. It must cost its own connection and nothing else.
func violationChecks() (all []check) {
	for _, v := range versions {
		for _, bad := range mqtttest.Violations(v) {
			c := check{name: bad.Name, run: func(r *rig) { violate(r, bad) }}
			if v == packet.V5 {
				c.v5 = bad.Statements
			} else {
				c.v311 = bad.Statements
			}
			all = append(all, c)
		}
	}
	return all
}

func violate(r *rig, bad mqtttest.Violation) {
	bystander := r.connect(first, r.clean())
	c := r.dial(first)
	if !bad.IsConnect() {
		same(r, "reason", c.Login(r.clean()).Reason, packet.Success)
	}
	c.SendBytes(bad.Bytes)
	if r.v == packet.V5 {
		c.ExpectClose(bad.Reason)
	} else {
		same(r, "packets before the close", len(c.Rest()), 0)
	}
	bystander.Ping()
}
