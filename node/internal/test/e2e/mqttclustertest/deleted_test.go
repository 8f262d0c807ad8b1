package mqttclustertest

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

func TestDeletedStaysDeleted(t *testing.T) {
	tier.Long(t, "two clusters with a store")
	for name, store := range map[string]func(*testing.T) string{
		"embedded": func(*testing.T) string { return "" },
		"postgres": func(t *testing.T) string { return pgrig.Start(t).URL("imroute") },
	} {
		t.Run(name, func(t *testing.T) {
			url := store(t)
			c := start(t, 2, func(cfg *node.Config) { cfg.Store = url })
			t.Run("a deleted user", c.deletedUser)
			t.Run("a recall", c.recalled)
			t.Run("a packet id in use", c.recalledWithQoS2)
		})
	}
}

// slow connects a client that takes one message at a time, so that the others wait at its node.
func (c *cluster) slow(t *testing.T, id string, expiry uint32, filters ...string) *mqtttest.Client {
	t.Helper()
	hello := packet.Connect{Version: packet.V5, ClientID: id, SessionExpiry: expiry, ReceiveMaximum: 1}
	d := mqtttest.Connect(t, c.nodes[1].MQTTAddr(), hello)
	for _, f := range filters {
		d.Subscribe(f, 2)
	}
	return d
}

func (c *cluster) deletedUser(t *testing.T) {
	c.slow(t, "away", 3600, "room/#").Disconnect()
	stalled := []*mqtttest.Client{c.slow(t, "clean", 0, "room/#"), c.slow(t, "kept", 3600, "room/#"), c.slow(t, "worker", 0, "$share/g/room/#")}
	ann := c.device(t, 0, "ann")
	eve := mqtttest.Connect(t, c.nodes[0].MQTTAddr(), packet.Connect{
		Version: packet.V5, ClientID: "eve/phone", CleanStart: true, Will: &packet.Will{Topic: "room/will", Payload: []byte("will"), QoS: 1},
	})
	retain := func(from *mqtttest.Client, topic, text string) {
		from.PublishWith(packet.Publish{Topic: topic, Payload: []byte(text), QoS: 1, Retain: true})
	}
	retain(ann, "room/a", "first")
	retain(eve, "room/b", "secret")
	for range 12 { // more than a node's queue takes of them
		retain(eve, "room/c", strings.Repeat("secret", 8<<10))
	}
	eve.Publish("room/e", "secret", 0) // a persistent session holds it back behind its queue
	eve.Publish("elsewhere", "x", 1)
	retain(ann, "room/d", "last")
	stalled = append(stalled, c.slow(t, "late", 0, "room/#"))
	var first []*packet.Publish
	for _, d := range stalled {
		first = append(first, d.Receive())
	}

	_, err := c.api.ForgetUser(t.Context(), wire.ClientID{ID: "eve"})
	check(t, err)
	eve.Drop()
	for i, d := range stalled {
		d.Acknowledge(first[i])
		d.Take("room/d", "last")
	}
	for _, d := range []*mqtttest.Client{c.slow(t, "away", 3600), c.slow(t, "new", 0, "room/#")} {
		d.Take("room/a", "first")
		d.Take("room/d", "last")
	}
}

func (c *cluster) recalled(t *testing.T) {
	author := c.sdk(t, 0, "author")
	for _, expiry := range []uint32{0, 3600} {
		id := map[uint32]string{0: "reader-clean", 3600: "reader-kept"}[expiry]
		reader := c.slow(t, id, expiry, "board", "$u/"+id)
		say := func(to client.Address, text string) uint64 {
			r, err := author.SendTo(t.Context(), to, []byte(text), client.Keep())
			check(t, err)
			return r.Seq
		}
		say(client.ToGroup("board"), "first")
		first := reader.Receive()
		inGroup, direct := say(client.ToGroup("board"), "secret"), say(client.ToClient(id), "secret")
		say(client.ToClient(id), "last")
		check(t, c.api.Recall(t.Context(), admin.ConversationRef{User: "author", Kind: wire.ToGroup, With: "board"}, inGroup))
		check(t, c.api.Recall(t.Context(), admin.ConversationRef{User: "author", Kind: wire.ToUser, With: id}, direct))
		reader.Acknowledge(first)
		reader.Take("$u/"+id, "last")
		reader.Disconnect()
	}
}

// recalledWithQoS2 removes a message that the client got in an earlier connection.
func (c *cluster) recalledWithQoS2(t *testing.T) {
	before := c.persistent(t, 1, "holder")
	before.Subscribe("once", 2)
	c.device(t, 0, "once-ann").Publish("once", "first", 1)
	c.device(t, 0, "once-eve").Publish("once", strings.Repeat("secret", 16<<10), 2) // too large to be copied
	before.Receive()
	held := before.Receive()
	before.Drop()

	after := c.slow(t, "holder", 3600)
	first := after.Receive()
	_, err := c.api.ForgetUser(t.Context(), wire.ClientID{ID: "once-eve"})
	check(t, err)
	after.Acknowledge(first)
	after.ExpectAck(packet.PUBREL, held.PacketID)
	after.SendAck(packet.PUBCOMP, held.PacketID)
	c.device(t, 0, "once-ann").Publish("once", "last", 1)
	after.Take("once", "last")
}
