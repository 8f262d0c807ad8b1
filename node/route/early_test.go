package route

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/topic"
	"imroute/raftfsm"
)

func TestSpareNodesGetAPublishAndCannotFailIt(t *testing.T) {
	g := newPublishRig(t)
	g.life.Topics = topic.New[*Member](func(raftfsm.Op, func(raftfsm.OpResult, error)) {})
	early := g.subscribe("early", "a")
	publish := func() { g.Publish(g.sender, g.message("a", wire.AckOwner), Publishing{Connected: true}) }
	g.apply(&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: 3, Name: "n3"})
	g.apply(&raftfsm.Command{Kind: raftfsm.KindNodeUp, Node: 3, Boot: 1, Addrs: wire.Addrs{MQTT: "n3:1883"}})

	publish() // there is no lane to node 3
	g.wants(wire.Delivered, 1)

	withoutMQTT, silent := g.peer(2, 1<<20), g.peer(3, 1<<20)
	g.publish("a", wire.AckOwner)
	g.wants(wire.Delivered, 1)
	if sent := silent.Stats().LastSeq; sent != 0 {
		t.Errorf("an ordinary publish has sent %d messages to a node without subscribers", sent)
	}
	publish()
	g.wants(wire.Delivered, 1)
	if got, other := silent.Stats().LastSeq, withoutMQTT.Stats().LastSeq; got == 0 || other != 0 {
		t.Errorf("%d messages went to the node with MQTT, and %d to the one without", got, other)
	}
	g.counter = earlyCounter
	publish()
	g.wants(wire.Delivered, 1)
	if sent := silent.Stats().LastSeq; sent != 1 {
		t.Errorf("the spare node has got %d messages, want only the early one", sent)
	}
	early.has(t, "a", "a", "a", "a")
}
