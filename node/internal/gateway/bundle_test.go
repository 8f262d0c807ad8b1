package gateway

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

// holdBundled logs a holder with bundles in, and n slots with the numbers from 1.
func (r *rig) holdBundled(c client, n int, credit uint32) []*Session {
	r.t.Helper()
	f := loginFrame("holder")
	f.Slots, f.Bundles = 1, 1
	c.send(f)
	if expect(r.t, c, wire.TypeWelcome).Bundles == 0 {
		r.t.Fatal("the welcome does not confirm bundles")
	}
	all := make([]*Session, n)
	for i := range all {
		login := slotLogin(uint32(i+1), fmt.Sprint("u", i+1))
		login.Credit = credit
		all[i] = r.hold(c, login)
	}
	wait.Until(r.t, "an idle writer", func() bool { return r.writers() == 0 })
	return all
}

// fanOut gives a message to sessions. The receipt of the i-th has the reference i.
func fanOut(t *testing.T, m *wire.Forward, to []*Session, got ownership.Receipt, cork *ownership.Cork) {
	t.Helper()
	m.Kind = wire.ToGroup
	multicast := ownership.NewMulticast(m, 0, corkedReceipt{got, cork})
	for i, s := range to {
		multicast.Ref = uint64(i)
		if code := s.DeliverMulticast(multicast); code != wire.None {
			t.Fatalf("message %d to %v: %v", m.Counter, s.Client(), code)
		}
	}
}

type corkedReceipt struct {
	to   ownership.Receipt
	cork *ownership.Cork
}

func (r corkedReceipt) Receipt(by wire.ClientID, ref uint64, code wire.Code) {
	r.to.Receipt(by, ref, code)
}
func (r corkedReceipt) Cork() *ownership.Cork { return r.cork }

func slotsOf(f *wire.Frame) []uint32 {
	if f.Slot != 0 {
		return []uint32{f.Slot}
	}
	return f.ToSlots
}

func TestBroadcastCrossesTheConnectionOnce(t *testing.T) {
	for members, frames := range map[int]int{420: 1, 4200: 2} {
		r := newRig(t, nil)
		c := r.dialWS()
		var got receipts
		var cork ownership.Cork
		fanOut(t, message(1, wire.AckClient, strings.Repeat("x", 1024)), r.holdBundled(c, members, 0), &got, &cork)
		cork.Release()
		var traffic []byte
		for range frames {
			var f wire.Frame
			for f.Type != wire.TypeDeliver { // a pong announces a large frame
				if err := c.recv(&f); err != nil {
					t.Fatal(err)
				}
			}
			ack := &wire.Frame{Type: wire.TypeAck, ToSlots: f.ToSlots, Instance: f.Instance, ID: f.ID}
			c.send(ack)
			traffic, _ = wire.AppendFrameJSON(traffic, &f)
			traffic, _ = wire.AppendFrameJSON(traffic, ack)
		}
		roundTrip(t, c, 1)
		for i := range members {
			got.wait(t, uint64(i), wire.Delivered)
		}
		if len(traffic) > 16*members {
			t.Errorf("%d bytes for %d members", len(traffic), members)
		}
	}
}

func TestOverlappingGroupsGetOneCopyEach(t *testing.T) {
	for _, members := range []int{20, 200} {
		r := newRig(t, nil)
		c := r.dial()
		all := r.holdBundled(c, members, 0)
		var cork ownership.Cork
		groups := [][]*Session{all[members/2:], all, all[:members/2], all[5:15], all}
		for i := range 50 {
			fanOut(t, message(uint64(i+1), wire.AckNone, strings.Repeat("x", 3000)), groups[i%len(groups)], nil, &cork)
		}
		cork.Release()
		for i := range 50 {
			if f := expect(t, c, wire.TypeDeliver); f.ID != uint64(i+1) || len(f.ToSlots) != len(groups[i%len(groups)]) {
				t.Fatalf("frame %d has message %d for %d of %d slots", i+1, f.ID, len(f.ToSlots), members)
			}
		}
	}
}

func TestBundleWithASlotThatLagsAndOneThatEnds(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		all := r.holdBundled(c, 3, 1)
		accept(t, all[0], message(1, wire.AckNone, "takes the credit"), nil)
		expectIn(t, c, 1, wire.TypeDeliver, wire.None)
		var got receipts
		var cork ownership.Cork
		fanOut(t, message(2, wire.AckClient, "hi"), all, &got, &cork)
		cork.Release()
		if f := expect(t, c, wire.TypeDeliver); !slices.Equal(f.ToSlots, []uint32{2, 3}) || f.Epoch != 0 {
			t.Fatalf("slots %v, epoch %d", f.ToSlots, f.Epoch)
		}
		c.send(&wire.Frame{Type: wire.TypeBye, Slot: 2})
		expectIn(t, c, 2, wire.TypeKick, wire.Bye)
		ack := &wire.Frame{Type: wire.TypeAck, ToSlots: []uint32{1, 2, 3}, Instance: 7, ID: 2}
		c.send(ack)
		got.wait(t, 1, wire.Unknown)
		got.wait(t, 2, wire.Delivered)
		if code := got.of(0); code != wire.None {
			t.Fatalf("a message that was not written is %v", code)
		}
		c.send(&wire.Frame{Type: wire.TypeCredit, ToSlots: []uint32{1, 2}, Credit: 1})
		if f := expect(t, c, wire.TypeDeliver); !slices.Equal(f.ToSlots, []uint32{1}) {
			t.Fatalf("the later copy is for %v", f.ToSlots)
		}
		c.send(ack)
		got.wait(t, 0, wire.Delivered)

		c.send(&wire.Frame{Type: wire.TypeJoin, ToSlots: []uint32{1, 3}, To: "lobby", ID: 1})
		expectIn(t, c, 0, wire.TypeResult, wire.BadRequest)
	})
}

func TestStoredFramesAndPresenceShareTheirBytes(t *testing.T) {
	stored := wire.NewShared(&wire.Frame{From: "ann", Kind: wire.ToGroup, To: "lobby", Instance: 7, ID: 1, Seq: 1, At: 1})
	edit := &wire.Frame{Type: wire.TypeEdit, From: "ann", Kind: wire.ToGroup, To: "lobby", Seq: 1, At: 2, Payload: make([]byte, 40<<10)}
	for _, members := range []int{20, 200} {
		r := newRig(t, nil)
		c := r.dial()
		all := r.holdBundled(c, members, 0)
		for want, give := range map[wire.Type]func(*Session){
			wire.TypeDeliver:  func(s *Session) { s.QueueShared(stored) },
			wire.TypeEdit:     func(s *Session) { s.Queue(edit) },
			wire.TypePresence: func(s *Session) { s.Presence(&wire.Frame{Type: wire.TypePresence, Client: "ann"}) },
		} {
			waking := &all[0].slot().c.bundler.waking
			waking.Lock() // a busy machine may take longer than gatherTime
			for _, s := range all {
				give(s)
			}
			waking.Unlock()
			if f := expect(t, c, want); len(f.ToSlots) != members {
				t.Fatalf("%v is for %d of %d slots", want, len(f.ToSlots), members)
			}
		}
	}
}

func TestBundlesKeepTheOrderOfEachSlot(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 0))
	r := newRig(t, nil)
	c := r.dial()
	all := r.holdBundled(c, 12, 3)
	want, open := map[uint32][]uint64{}, 0
	for n := uint64(1); n <= 600; n++ {
		first := random.IntN(len(all))
		some, label := all[first:first+1+random.IntN(len(all)-first)], n
		switch random.IntN(3) {
		case 0:
			fanOut(t, message(n, wire.AckNone, "to many"), some, nil, nil)
		case 1:
			some = some[:1]
			accept(t, some[0], message(n, wire.AckNone, "to one"), nil)
		default:
			label = 1000 + n%3 // equal frames in different places
			for _, s := range some {
				s.Queue(&wire.Frame{Type: wire.TypeMark, Kind: wire.ToGroup, To: "lobby", Client: "ann", Seq: label, At: 1})
			}
		}
		for _, s := range some {
			want[s.slot().number] = append(want[s.slot().number], label)
			open++
		}
	}
	for open > 0 {
		var f wire.Frame
		if err := c.recv(&f); err != nil {
			t.Fatal(err)
		}
		for _, slot := range slotsOf(&f) {
			if next := want[slot]; len(next) == 0 || next[0] != f.ID+f.Seq {
				t.Fatalf("slot %d got %d, want %v", slot, f.ID+f.Seq, next)
			}
			want[slot] = want[slot][1:]
			open--
		}
		if f.Type == wire.TypeDeliver {
			c.send(&wire.Frame{Type: wire.TypeCredit, ToSlots: slotsOf(&f), Credit: 1})
		}
	}
	wait.Until(t, "empty queues", func() bool { return all[0].slot().c.messageBytes.Load() == 0 })
}

func TestToSlotsMeansNothingWithoutBundles(t *testing.T) {
	r := newRig(t, nil)
	c := r.dialWS()
	holder := loginFrame("holder")
	holder.Slots = 1
	c.send(holder)
	expect(t, c, wire.TypeWelcome)
	login := slotLogin(1, "ann")
	login.ToSlots = []uint32{7}
	r.hold(c, login)
	c.send(&wire.Frame{Type: wire.TypePing, ToSlots: []uint32{7}})
	expect(t, c, wire.TypePong)
}

func TestRulesAreCheckedAfterTheWaitForBundles(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	s := r.holdBundled(c, 1, 0)[0]
	s.CheckReplayWith(func(c *ownership.Multicast) bool { return c.Frame.Frame().Seq == 1 })
	s.mu.Lock()
	s.replayer.holding = true
	s.mu.Unlock()
	s.replayer.Release([]*ownership.Multicast{groupMulticast(1), groupMulticast(2)}, false)
	if got := expect(t, c, wire.TypeDeliver).Seq; got != 2 {
		t.Errorf("got message %d", got)
	}
}
