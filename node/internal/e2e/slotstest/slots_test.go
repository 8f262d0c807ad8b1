package slotstest

import (
	"context"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/routing/handover"
	"imroute/testdata/testcluster"
	"imroute/testdata/wait"
)

func TestHoldingAgainEvictsNobodyElse(t *testing.T) {
	nodes := testcluster.Start(t, 2).Nodes
	first, second := connect(t, nodes[0], login(0, "server/1")), connect(t, nodes[1], login(0, "server/2"))
	bob, carol := login(1, "bob"), login(2, "carol")
	epoch := first.hold(bob)
	first.hold(carol)
	second.hold(login(7, "carol"))
	first.expect(2, wire.TypeKick, wire.Replaced)

	carol.Attempt, carol.IfFree = 2, 1
	first.send(carol)
	first.expect(2, wire.TypeKick, wire.AlreadyOnline)
	bob.Attempt, bob.IfFree = 2, 1
	if next := second.hold(bob); next <= epoch {
		t.Errorf("epoch %d follows %d", next, epoch)
	}
	first.expect(1, wire.TypeKick, wire.Superseded)

	wait.For(t, "the route to name the holder", func() error {
		route, err := nodes[0].Where(t.Context(), "bob")
		if err == nil && (route.Transport != "slot" || !strings.HasSuffix(route.Addr, "slot 1 of server/2")) {
			return wire.Errorf(wire.Internal, "%+v", route)
		}
		return err
	})
}

func TestGoProgramTakesOverARoomThatAHolderHasStarted(t *testing.T) {
	nodes := testcluster.Start(t, 2).Nodes
	own := login(0, "rooms/1")
	own.Fenced = 1
	h := connect(t, nodes[0], own)
	h.send(&wire.Frame{Type: wire.TypeDeclare, To: "room-*", ID: 1})
	h.expect(0, wire.TypeResult, wire.OK)

	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	errs := make(chan error, 2)
	go func() {
		_, err := nodes[1].Send(ctx, "room-7", []byte("hello"))
		errs <- err
	}()
	room := login(1, h.expect(0, wire.TypeStart, wire.None).To)
	room.IfFree, room.Handover, room.TimeoutMS = 1, handover.Paused, 60_000
	epoch := h.hold(room)
	h.step(1, handover.Ready)
	m := h.expect(1, wire.TypeDeliver, wire.None)
	h.send(&wire.Frame{Type: wire.TypeAck, Slot: 1, Instance: m.Instance, ID: m.ID})
	if err := <-errs; err != nil || string(m.Payload) != "hello" {
		t.Fatalf("%q: %v", m.Payload, err)
	}

	var taker *node.Held
	go func() {
		var err error
		taker, err = nodes[1].Hold(ctx, "room-7", node.Handler{})
		errs <- err
	}()
	h.expect(1, wire.TypeGoaway, wire.Replaced)
	h.step(1, handover.Finished)
	h.expect(1, wire.TypeKick, wire.Replaced)
	if len(errs) > 0 {
		t.Fatal("the successor has begun before the confirmation")
	}
	h.send(&wire.Frame{Type: wire.TypeBye, Slot: 1})
	if err := <-errs; err != nil || taker.Epoch() <= epoch {
		t.Fatalf("the takeover from epoch %d: %v", epoch, err)
	}
}
