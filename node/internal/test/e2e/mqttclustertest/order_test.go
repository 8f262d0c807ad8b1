package mqttclustertest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func value(topic, payload string, qos byte) *packet.Publish {
	return &packet.Publish{Topic: topic, Payload: []byte(payload), QoS: qos, Retain: true}
}

// retainingAtOnce lets a client at each node retain on the same topics, so that the copies race.
func (c *cluster) retainingAtOnce(t *testing.T) {
	const topics = 200
	watcher := c.device(t, 0, "race-watcher", "race/+")
	var writers []*mqtttest.Client
	for i := range c.nodes {
		writers = append(writers, c.device(t, i, fmt.Sprint("racer", i)))
	}
	for n := range topics {
		for i, w := range writers {
			p := value(fmt.Sprint("race/", n), fmt.Sprint(i), 1)
			p.PacketID = w.NewID()
			w.Send(p)
		}
		for _, w := range writers {
			w.Expect(packet.PUBACK)
		}
	}
	reader, retained := c.device(t, 1, "race-reader", "race/+"), map[string]string{}
	for range topics {
		p := reader.Receive()
		reader.Acknowledge(p)
		retained[p.Topic] = string(p.Payload)
	}
	last, got := map[string]string{}, map[[2]string]bool{}
	for len(got) < topics*len(writers) || !maps.Equal(last, retained) { // Receive fails if nothing more comes
		p := watcher.Receive()
		watcher.Acknowledge(p)
		message := [2]string{p.Topic, string(p.Payload)}
		if got[message] && !p.Retain {
			t.Fatalf("%s came again as a new message", mqtttest.Describe(p))
		}
		last[p.Topic], got[message] = string(p.Payload), true
	}
}

// TestOrderAtTheQuotaAndAfterARestore needs a store of its own.
func TestOrderAtTheQuotaAndAfterARestore(t *testing.T) {
	tier.Long(t, "a node with a store")
	c := start(t, 1, nil)
	login := func(hello packet.Connect) (d *mqtttest.Client) {
		wait.Until(t, "a login", func() bool {
			d = mqtttest.Dial(t, c.nodes[0].MQTTAddr(), hello.Version)
			return d.Login(hello).Reason == packet.Success
		})
		return d
	}
	sub := c.persistent(t, 0, "sub")
	sub.Subscribe("t", 2)
	long := strings.Repeat("x", 3000)
	first, second := value("t", long, 2), value("t", "second", 2)
	first.PacketID, second.PacketID = 1, 2
	hello := packet.Connect{Version: packet.V311, ClientID: "till"}

	till := login(hello)
	check(t, c.api.SetStoreQuota(t.Context(), "", 2000))
	till.Send(first, second)
	if rest := till.Rest(); len(rest) > 0 {
		t.Fatalf("the quota has let %s pass", mqtttest.Describe(rest[0]))
	}
	check(t, c.api.SetStoreQuota(t.Context(), "", 0))
	till = login(hello)
	till.Send(first, second)
	sub.Take("t", long)
	sub.Take("t", "second")
	sub.Disconnect()
	c.persistent(t, 0, "sub").Disconnect() // the store has the acknowledgements

	r, size, err := c.api.Backup(t.Context()) // the till has released neither id
	check(t, err)
	backup, err := io.ReadAll(r)
	check(t, errors.Join(err, r.Close()))
	lamp := login(packet.Connect{Version: packet.V5, ClientID: "lamp", Will: &packet.Will{Topic: "status"}})
	check(t, c.api.Restore(t.Context(), bytes.NewReader(backup), size, true))
	lamp.Rest() // so it brings its will again
	till.Rest()
	login(hello).PublishWith(packet.Publish{Topic: "t", Payload: []byte("new"), QoS: 2, PacketID: 1})
	c.persistent(t, 0, "sub").Take("t", "new")
}
