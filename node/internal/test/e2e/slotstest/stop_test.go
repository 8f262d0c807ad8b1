package slotstest

import (
	"context"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/transport/handover"
	"imroute/testdata/kit/wait"
)

// stopping is a node that has begun to close while a holder has the fenced slot "room" there.
type stopping struct {
	*holder
	epoch  wire.Epoch
	stays  *node.Node
	closed chan error
}

// stopWithRoom begins to close the node. finishMS is the room's time to finish. beforehand may be nil.
func stopWithRoom(t *testing.T, finishMS uint32, beforehand func(*holder)) *stopping {
	nodes := testcluster.Start(t, 2, func(cfg *node.Config) { cfg.NonVoter = !cfg.Bootstrap }).Nodes
	own, room := login(0, "rooms/1"), login(1, "room")
	own.Fenced, room.Handover, room.TimeoutMS = 1, handover.Offer, finishMS
	s := &stopping{holder: connect(t, nodes[1], own), stays: nodes[0], closed: make(chan error, 1)}
	s.epoch = s.hold(room)
	if beforehand != nil {
		beforehand(s.holder)
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
		defer cancel()
		s.closed <- nodes[1].Close(ctx)
	}()
	return s
}

// succeed holds the room at the other node, and returns when that began. It also waits for the end of Close.
func (s *stopping) succeed() (began time.Time) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), wait.Patience)
	defer cancel()
	successor, err := s.stays.Hold(ctx, "room", node.Handler{})
	began = time.Now()
	if err != nil || successor.Epoch() <= s.epoch {
		s.t.Fatalf("the successor of epoch %d: %v", s.epoch, err)
	}
	if err := <-s.closed; err != nil {
		s.t.Fatal(err)
	}
	return began
}

func TestFencedSlotFinishesBeforeItsNodeStops(t *testing.T) {
	s := stopWithRoom(t, 60_000, nil)
	own, room := s.next(), s.next()
	if own.Slot != 0 { // the frames of a connection and of its slots have separate queues
		own, room = room, own
	}
	for slot, f := range []*wire.Frame{own, room} {
		if int(f.Slot) != slot || f.Type != wire.TypeGoaway || f.Code != wire.ShuttingDown {
			t.Fatalf("want a goaway in slot %d, got %v %v in slot %d: %s", slot, f.Type, f.Code, f.Slot, f.Text)
		}
	}
	if room.Handover != handover.Sealed {
		t.Fatalf("the room gets step %d", room.Handover)
	}
	s.send(&wire.Frame{Type: wire.TypeSend, Slot: 1, To: "archive", ID: 1, Ack: wire.AckOwner})
	s.expect(1, wire.TypeResult, wire.Offline) // so it can still send
	s.step(1, handover.Finished)
	s.expect(1, wire.TypeKick, wire.ShuttingDown)
	s.send(&wire.Frame{Type: wire.TypeBye, Slot: 1})
	s.expect(0, wire.TypeKick, wire.ShuttingDown)
	s.succeed()
}

func TestStoppingNodeWaitsForTheLeaseOfASilentHolder(t *testing.T) {
	var leaseEnds time.Time
	s := stopWithRoom(t, 1, func(h *holder) {
		h.fallSilent()
		sent := time.Now()
		h.send(&wire.Frame{Type: wire.TypePing, Sent: 2})
		var pong wire.Frame
		for pong.Sent != 2 {
			if err := h.in.Next(&pong); err != nil {
				t.Fatal(err)
			}
		}
		leaseEnds = sent.Add(time.Duration(pong.LeaseMS) * time.Millisecond)
	})
	if began := s.succeed(); began.Before(leaseEnds) {
		t.Errorf("the successor has begun %v before the end of the holder's lease", leaseEnds.Sub(began))
	}
}
