package mqttclustertest

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

// untilEqual repeats a round until its parts are equal, because the counts take a moment to spread.
func untilEqual(t *testing.T, round func() []int) {
	t.Helper()
	wait.Until(t, "equal parts", func() bool {
		parts := round()
		t.Log(parts)
		return slices.Max(parts)-slices.Min(parts) <= 2
	})
}

// equalParts has one member at one node and five at another, of which two are persistent.
func (c *cluster) equalParts(t *testing.T) {
	var members []*mqtttest.Client
	for i := range 6 {
		id := fmt.Sprint("part", i)
		hello := packet.Connect{Version: packet.V5, ClientID: id, SessionExpiry: uint32(i / 4 * 3600)}
		m := mqtttest.Connect(t, c.nodes[min(i, 1)].MQTTAddr(), hello)
		m.Subscribe("$share/p/parts", 1)
		m.Subscribe("end/"+id, 1)
		members = append(members, m)
	}
	boss := c.device(t, 2, "parts-boss")
	round := func() (parts []int) {
		for range 10 * len(members) {
			boss.Publish("parts", "x", 1)
		}
		for i, m := range members {
			parts = append(parts, len(drained(m, boss, fmt.Sprint("part", i))))
		}
		return parts
	}
	untilEqual(t, round)
	for _, m := range members[2:] {
		m.Unsubscribe("$share/p/parts")
		m.Disconnect()
	}
	members = members[:2]
	untilEqual(t, round)
}

// equalRequests asks two services in turn. Each has one instance at one node and three at another.
func (c *cluster) equalRequests(t *testing.T) {
	services := []string{"left", "right"}
	var served [8]atomic.Int64
	for i := range served {
		_, err := c.sdk(t, min(i/2, 1), fmt.Sprint("instance", i)).Serve(t.Context(), services[i%2], func(context.Context, client.Request) ([]byte, error) {
			served[i].Add(1)
			return nil, nil
		})
		check(t, err)
	}
	asker := c.sdk(t, 2, "parts-asker")
	untilEqual(t, func() (parts []int) {
		for i := range 10 * len(served) {
			_, err := asker.Request(t.Context(), client.ToService(services[i%2]), nil)
			check(t, err)
		}
		for i := range served {
			parts = append(parts, int(served[i].Swap(0)))
		}
		return parts
	})
}
