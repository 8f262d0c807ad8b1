package slotstest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/api"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/transport/handover"
	"imroute/testdata/kit/wait"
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
}

func TestOperatorsSeeSlotsAndTheirHolders(t *testing.T) {
	c := testcluster.Start(t, 2)
	h := connect(t, c.Nodes[1], login(0, "server/1"))
	name, addr := admin.Holder{Client: "server/1"}, h.conn.LocalAddr().String()
	errSeen, errGap := errors.New("seen"), errors.New("a node has not begun to trace")
	began := false
	follow := func(step admin.TraceStep) error {
		switch step.Event {
		case admin.TraceGap:
			if !began { // that node would miss the login
				return errGap
			}
		case admin.TraceBegan:
			began = true
			h.hold(login(7, "bob"))
		case admin.TraceLogin:
			if step.Holder != name || step.Text != addr {
				t.Errorf("the trace has %+v", step)
			}
			return errSeen
		}
		return nil
	}
	var err error
	wait.Until(t, "a trace at both nodes", func() bool {
		err = c.Admin.Trace(t.Context(), admin.TraceQuery{Client: wire.ClientID{ID: "bob"}, For: wait.Patience}, follow)
		return !errors.Is(err, errGap)
	})
	if !errors.Is(err, errSeen) {
		t.Fatal(err)
	}
	h.hold(login(8, "carol"))
	h.hold(login(9, "dave"))
	h.send(&wire.Frame{Type: wire.TypeBye, Slot: 9})
	h.expect(9, wire.TypeKick, wire.Bye)

	for id, right := range map[string]func(admin.Route) bool{
		"bob": func(r admin.Route) bool {
			return r.Transport == "slot" && r.Addr == addr && r.Holder == name && r.Slot == 7
		},
		"server/1": func(r admin.Route) bool { return r.Transport == "tcp" && r.Addr == addr && r.Slot == 0 && r.Slots == 2 },
		"dave": func(r admin.Route) bool {
			return len(r.Incidents) == 1 && r.Incidents[0].Addr == addr && r.Incidents[0].Holder == name
		},
	} {
		wait.For(t, "the route of "+id, func() error {
			route, err := c.Nodes[0].Parts().Route(t.Context(), api.RouteQuery{Client: wire.ClientID{ID: id}, Consistency: admin.Linearizable})
			if err == nil && !right(route) {
				return fmt.Errorf("%+v", route)
			}
			return err
		})
	}
	wait.For(t, "the overview to list the holder", func() error {
		all, err := c.Admin.Overview(t.Context())
		if err != nil {
			return err
		}
		want := []admin.HolderSlots{{Holder: name, Addr: addr, Slots: 2}}
		if d := all.Nodes[1].Detail; d == nil || d.Slots != 2 || !slices.Equal(d.Holders, want) {
			return fmt.Errorf("%+v", d)
		}
		return nil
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
		_, err := nodes[1].Send(ctx, "room-7", []byte("hello"), client.WithTimeout(wire.MaxTimeout))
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
