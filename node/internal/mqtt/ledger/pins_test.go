package ledger_test

import (
	"testing"

	"imroute/node/internal/filter"
	. "imroute/node/internal/mqtt/ledger"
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
