package routing

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/testdata/kit/wait"
)

func TestMessagesWaitForReturningClient(t *testing.T) {
	g := newRouterRig(t)
	isBob := func(id wire.ClientID) bool { return id.ID == "bob" }
	g.returning.byNode = map[wire.NodeID]*formerClients{2: {has: isBob, until: clock.Now() + time.Hour}}
	alice := g.login("alice", 10)

	g.sendMsg(alice, "bob", 1, wire.AckOwner, wire.MaxTimeout)
	wait.Until(t, "a read that finds nobody", func() (read bool) {
		g.set(func() { read = g.reads > 0 })
		return read
	})
	g.sendMsg(alice, "carol", 2, wire.AckOwner, wire.MaxTimeout)
	alice.wants(t, "2 offline")

	g.login("bob", 11)
	g.set(func() { g.routes["bob"] = route("bob", rigSelf, 11) })
	alice.wants(t, "1 delivered n1")
}
