package mqttclienttest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

func TestWills(t *testing.T) {
	c := start(t, 1, nil)
	t.Run("of a removed member", func(t *testing.T) { willOfRemovedMember(t, c) })
	t.Run("of a muted user, delayed", func(t *testing.T) { delayedWillOfMutedUser(t, c) })
	t.Run("beside a full share", func(t *testing.T) { willBesideFullShare(t, c) })
}

// mortal connects a client whose will is its id.
func (c *cluster) mortal(t *testing.T, id, topic string) *mqtttest.Client {
	h := hello(id)
	h.Will = &packet.Will{Topic: topic, QoS: 1, Retain: true, Payload: []byte(id)}
	return c.device(t, 0, h)
}

func willOfRemovedMember(t *testing.T, c *cluster) {
	must(c.admin.SetGroup(patient(t), "club", admin.GroupChange{Access: admin.AccessMembers}))(t)
	for _, user := range []string{"host", "rogue", "friend"} {
		expect(t, "adding "+user, c.admin.AddMember(patient(t), "club", wire.ClientID{ID: user}), nil)
	}
	host := c.device(t, 0, persistent("host"))
	host.Subscribe("club", 1)
	rogue := c.mortal(t, "rogue", "club")
	rogue.Subscribe("club", 1)
	expect(t, "removal", c.admin.RemoveMember(patient(t), "club", wire.ClientID{ID: "rogue"}), nil)
	rogue.ExpectClose(packet.NotAuthorized)
	c.device(t, 0, hello("rogue")) // waits for a will of the former connection

	c.mortal(t, "friend", "club").Drop()
	host.Take("club", "friend")
}

func delayedWillOfMutedUser(t *testing.T, c *cluster) {
	listener := c.device(t, 0, hello("listener"))
	listener.Subscribe("lobby", 1)
	h := persistent("troll")
	h.Will = &packet.Will{Topic: "lobby", QoS: 1, Delay: 600, Payload: []byte("boo")}
	troll := c.device(t, 0, h)
	troll.Send(&packet.Disconnect{Reason: packet.DisconnectWithWill})
	troll.Rest()
	expect(t, "mute", c.admin.SetMuted(patient(t), "", "lobby", "troll", true), nil)
	c.device(t, 0, hello("troll")) // ends the session, so the will is due

	c.mortal(t, "guest", "lobby").Drop()
	listener.Take("lobby", "guest")
}

// willBesideFullShare: a share whose only member has no room must neither hold up other wills, nor
// make other shares get a will again.
func willBesideFullShare(t *testing.T, c *cluster) {
	bulk := string(make([]byte, 60_000))
	h := hello("stuck")
	h.ReceiveMaximum = 1
	stuck, filler := c.device(t, 0, h), c.device(t, 0, hello("filler"))
	stuck.Subscribe("$share/full/status/1", 1)
	filler.Publish("status/1", "never acknowledged", 1)
	filler.Publish("status/1", "held back", 1)
	for range 100 {
		filler.Publish("status/1", bulk, 0)
	}
	filler.Ping()

	worker := c.device(t, 0, hello("worker"))
	worker.Subscribe("$share/free/status/+", 1)
	h = hello("first")
	h.Will = &packet.Will{Topic: "status/1", QoS: 1, Payload: []byte(bulk)}
	c.device(t, 0, h).Drop()
	worker.Take("status/1", bulk)
	for _, id := range []string{"second", "third"} {
		c.mortal(t, id, "status/2").Drop()
		worker.Take("status/2", id)
	}
}
