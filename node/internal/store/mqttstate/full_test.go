package mqttstate_test

import (
	"math"
	"testing"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
)

// Packet ids and queue entries count against no quota, but a full store takes no more of them.
func TestFullStoreTakesNoRowsOfSessions(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	r.publish(retain("t", "state"))
	whileFull := func(c Command) Answer {
		op := r.op("a", c)
		op.StoreFull = true
		return r.batch([]Op{op})[0]
	}

	again := whileFull(Command{Subscribe: &Subscribe{Subscription: sub("t", 2), Retained: true}})
	r.want("a repeated subscription", again.Code, wire.OK)
	r.want("it is told to read the retained messages", again.At != 0, true)
	r.want("queue", r.queue("a"), "state")

	unheard, deletion := publishOf(text("other", "x")), publishOf(retain("t", ""))
	unheard.PacketID, deletion.PacketID = 1, 2
	r.want("a packet id", whileFull(Command{Publish: unheard}).Code, wire.Full)
	r.do("a", Command{Unsubscribe: &Subscription{Filter: "t"}})
	r.want("deleting a retained message", whileFull(Command{Publish: deletion}).Code, wire.OK)
}

func TestEmptyMessagesFillAQueue(t *testing.T) {
	const most = 10
	r := newRig(t)
	r.open("a", Open{Expiry: Never, QueueBytes: most * RowBytes})
	r.do("a", Command{Subscribe: &Subscribe{Subscription: sub("g", 1)}})
	for at := range uint64(10 * most) {
		r.batch(nil, Kept{At: at + 1, From: "ann", To: "g", ToGroup: true})
	}
	r.want("entries", r.head("a").Tail, most)
}

func TestSessionRemembersEveryPacketID(t *testing.T) {
	r := newRig(t)
	r.once = true
	r.join("pub")
	ops := make([]Op, math.MaxUint16)
	for i := range ops {
		c := publishOf(text("t", "x"))
		c.PacketID = uint16(i + 1)
		ops[i] = r.op("pub", Command{Publish: c})
	}
	first := r.batch(ops)
	for i, again := range r.batch(ops) {
		if first[i].Repeat || !again.Repeat || again.At != first[i].At {
			t.Fatalf("packet id %d is answered %+v, and then %+v", i+1, first[i], again)
		}
	}
}
