package slotstest

import (
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/testcluster"
)

func TestNewerLoginOfAUserKeepsTheID(t *testing.T) {
	nodes := testcluster.Start(t, 2).Nodes
	aged := func(slot uint32, id string, age time.Duration) *wire.Frame {
		f := login(slot, id)
		f.AgeMS = uint32(age.Milliseconds())
		return f
	}
	present := connect(t, nodes[0], login(0, "server/present"))
	for i, n := range nodes {
		late, id := connect(t, n, login(0, fmt.Sprint("server/", i))), fmt.Sprint("user", i)
		present.hold(aged(1, id, 2*time.Hour))
		late.send(aged(1, id, 3*time.Hour))
		late.expect(1, wire.TypeKick, wire.AlreadyOnline)
		late.hold(aged(2, id, time.Hour))
		present.expect(1, wire.TypeKick, wire.Replaced)

		back := login(1, id+"-back") // a return without an age is no new login
		back.Attempt, back.IfFree = 2, 1
		present.hold(back)
		late.hold(aged(3, back.Client, time.Hour))
		present.expect(1, wire.TypeKick, wire.Replaced)
	}
}
