package mqttstate_test

import (
	"testing"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
)

func TestPinsLastAsLongAsTheirPacketID(t *testing.T) {
	r := newRig(t)
	r.join("pub")
	publish := func(packetID uint16, pins ...filter.Pin) {
		c := publishOf(text("t", "x"))
		c.PacketID, c.Pins = packetID, pins
		r.do("pub", Command{Publish: c})
	}
	pins := func() [][]filter.Pin {
		return must(r.l.Pins([]PinsQuestion{{ID: "pub", PacketID: 1}, {ID: "pub", PacketID: 2}, {ID: "other", PacketID: 1}}))
	}
	first, second := filter.Pin{Share: 1, Node: 1, Incarnation: 1}, filter.Pin{Share: 1, Node: 2, Incarnation: 1}
	publish(1, first)
	publish(2, second)
	publish(1, second)
	r.want("after a repeat", pins(), [][]filter.Pin{{first}, {second}, nil})
	r.do("pub", Command{Release: new(uint16(1))})
	publish(1)
	r.want("after the release", pins(), [][]filter.Pin{nil, {second}, nil})
	r.discard("pub")
	r.wantEmpty()
}

// A node sends an op again if the writer changes. The answer must still tell whose pins count.
func TestResentOpKnowsWhetherItIsARepeat(t *testing.T) {
	for _, pins := range [][]filter.Pin{nil, {{Share: 1, Node: 1, Incarnation: 1}}} {
		r := newRig(t)
		attempt := func(stream uint64, pins []filter.Pin) Op {
			r.join("pub")
			c := publishOf(text("t", "x"))
			c.PacketID, c.Pins = 1, pins
			op := r.op("pub", Command{Publish: c})
			op.Stream, op.ID = stream, 1
			return op
		}
		first := attempt(1, pins)
		at := r.batch([]Op{first})[0].At
		r.want("the first attempt again", r.batch([]Op{first})[0], Answer{Code: wire.OK, At: at, Found: true})
		repeat := attempt(2, []filter.Pin{{Share: 1, Node: 1, Incarnation: 1}})
		for _, a := range r.batch([]Op{repeat, repeat}) {
			r.want("the repeat", a, Answer{Code: wire.OK, At: at, Found: true, Repeat: true})
		}
		r.want("the op of the former connection", r.batch([]Op{first})[0].Code, wire.NotOwner)
	}
}
