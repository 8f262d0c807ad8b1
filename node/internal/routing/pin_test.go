package routing

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/raftfsm"
)

var pinnedShare = filter.Row("", "$share/w/a")

// attempt publishes the message with a position, as its first attempt or as a repeat.
func (g *publishRig) attempt(at uint64, pins []filter.Pin, repeat bool) {
	pinned := &Pinned{At: at, Pins: pins, Repeat: repeat, Alone: func() bool { return !repeat }}
	how := Publishing{Stored: true, SharesOnly: true, Pinned: pinned}
	g.Publish(g.sender, g.message("a", wire.AckClient), how)
}

func TestOneAttemptReachesAShare(t *testing.T) {
	g := newPublishRig(t)
	a, b := g.subscribe("a", "$share/w/a"), g.subscribe("b", "$share/w/a")
	pins := g.Pin("", []string{pinnedShare.Name, "a share without members"})
	for at, repeats := range [][]bool{{false, true, true}, {true, true}, {true, false}} { // the first attempt may be lost, or late
		for _, repeat := range repeats {
			g.attempt(uint64(at+1), pins, repeat)
			g.wants(wire.Delivered, 1)
		}
		if got := len(a.topics()) + len(b.topics()); got != at+1 {
			t.Fatalf("the members have %d copies of %d messages", got, at+1)
		}
	}

	t.Log("a share without a pin gets no repeat")
	late := g.subscribe("late", "$share/other/a")
	g.attempt(9, pins, true)
	g.wants(wire.Delivered, 1)
	late.has(t)
}

func TestPinnedNodeWithoutRoomIsPassedOver(t *testing.T) {
	g := newPublishRig(t)
	lane := g.peer(2, 0)
	full := g.subscribe("full", "$share/w/a")
	full.setFull(true)
	pins := g.Pin("", []string{pinnedShare.Name})
	g.op(2, raftfsm.Op{Kind: raftfsm.Join, Topic: pinnedShare})
	g.attempt(1, pins, false)
	full.setFull(false)
	g.attempt(1, pins, true)
	g.wants(wire.Delivered, 1)
	if sent := lane.Stats().LastSeq; sent != 1 {
		t.Errorf("the other node got %d messages", sent)
	}
	full.has(t)
}

// A node that has ended may have had the message from another attempt, unless there was none.
func TestPinnedNodeHasEnded(t *testing.T) {
	g := newPublishRig(t)
	g.peer(2, 0)
	g.op(2, raftfsm.Op{Kind: raftfsm.Join, Topic: pinnedShare})
	pins := g.Pin("", []string{pinnedShare.Name})
	worker := g.subscribe("worker", "$share/w/a")
	g.apply(&raftfsm.Command{Kind: raftfsm.KindNodeDown, Node: 2, Incarnation: rigInc})
	g.attempt(1, pins, true)
	g.wants(wire.Delivered, 1)
	worker.has(t)
	g.attempt(2, pins, false)
	g.wants(wire.Delivered, 1)
	worker.has(t, "a")
}

func TestLimitOfPins(t *testing.T) {
	g := newPublishRig(t)
	var shares []string
	for i := range 4 * filter.MaxPins {
		subscription := fmt.Sprintf("$share/%d/a", i)
		g.subscribe(fmt.Sprint(i), subscription)
		shares = append(shares, filter.Row("", subscription).Name)
	}
	pins := g.Pin("", shares)
	g.attempt(1, pins, false)
	g.wants(wire.Delivered, 4*filter.MaxPins)
	g.attempt(2, pins, true)
	g.wants(wire.Delivered, filter.MaxPins)
}
