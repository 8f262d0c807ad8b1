package gateway

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/testdata/kit/wait"
)

// loginHolder logs a connection with slots in, and returns its own session.
func (r *rig) loginHolder(c client, fenced wire.Flag) *Session {
	r.t.Helper()
	f := loginFrame("holder")
	f.Slots, f.Fenced = 1, fenced
	c.send(f)
	if w := expect(r.t, c, wire.TypeWelcome); w.Slots == 0 || w.Fenced != fenced {
		r.t.Fatalf("welcome has slots %d and fenced %d", w.Slots, w.Fenced)
	}
	return r.node.session(r.t, "holder")
}

func slotLogin(slot uint32, id string) *wire.Frame {
	f := loginFrame(id)
	f.Slot = slot
	return f
}

// hold sends the login of a slot, and returns its session.
func (r *rig) hold(c client, login *wire.Frame) *Session {
	r.t.Helper()
	c.send(login)
	expectIn(r.t, c, login.Slot, wire.TypeWelcome, wire.None)
	return r.node.session(r.t, login.Client)
}

func expectIn(t *testing.T, c client, slot uint32, want wire.Type, code wire.Code) *wire.Frame {
	t.Helper()
	var f wire.Frame
	err := c.recv(&f)
	if err != nil && (f.Type != wire.TypeResult || f.ID != 0) { // an error need not have an id
		t.Fatalf("want %v in slot %d, got %v", want, slot, err)
	}
	if f.Type != want || f.Slot != slot || f.Code != code {
		t.Fatalf("want %v %v in slot %d, got %v %v in slot %d: %s", want, code, slot, f.Type, f.Code, f.Slot, f.Text)
	}
	return &f
}

// roundTrip shows that the slot works, and that nothing else was on its way to the holder.
func roundTrip(t *testing.T, c client, slot uint32) {
	t.Helper()
	c.send(&wire.Frame{Type: wire.TypeJoin, Slot: slot, To: "lobby", ID: 1})
	expectIn(t, c, slot, wire.TypeResult, wire.Joined)
}

func accept(t *testing.T, s *Session, m *wire.Forward, to ownership.Receipt) {
	t.Helper()
	if code := s.deliverCode(m, to, nil); code != wire.None {
		t.Fatalf("message %d: %v", m.Counter, code)
	}
}

func isFenced(s *Session) bool {
	select {
	case <-s.Fenced():
		return true
	default:
		return false
	}
}

func answerWithSender(_ *Config, n *fakeNode) {
	n.send = func(s *Session, f *wire.Frame) {
		s.Ended(f.ID, wire.Outcome{Code: wire.Delivered, Text: s.Client().ID})
	}
}

func TestSlotsAreSessions(t *testing.T) {
	both(t, answerWithSender, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		holder := r.loginHolder(c, 0)
		bob, carol := r.hold(c, slotLogin(1, "bob")), r.hold(c, slotLogin(1<<32-1, "carol"))
		if n, _ := holder.Slots(); n != 2 || r.Count() != 3 || r.Stats().Connections.Load() != 1 {
			t.Errorf("%d slots, %d sessions, %d connections", n, r.Count(), r.Stats().Connections.Load())
		}
		by, number := bob.SlotHolder()
		if bob.Transport() != "slot" || bob.RemoteAddr() != holder.RemoteAddr() || by != holder.Client() || number != 1 {
			t.Errorf("bob comes by %s from %s, in slot %d of %v", bob.Transport(), bob.RemoteAddr(), number, by)
		}
		for _, kind := range []wire.Kind{wire.ToClient, wire.ToGroup} { // on the connection's reader, and not
			c.send(&wire.Frame{Type: wire.TypeSend, Slot: 1, Kind: kind, To: "x", ID: 5, Ack: wire.AckOwner})
			if f := expectIn(t, c, 1, wire.TypeResult, wire.Delivered); f.Text != "bob" {
				t.Errorf("%s has sent bob's message", f.Text)
			}
		}

		var got receipts
		accept(t, carol, message(1, wire.AckClient, "hi"), &got)
		f := expectIn(t, c, 1<<32-1, wire.TypeDeliver, wire.None)
		c.send(&wire.Frame{Type: wire.TypeAck, Slot: 1, Instance: f.Instance, ID: f.ID})
		roundTrip(t, c, 1)
		if code := got.of(1); code != wire.None {
			t.Fatalf("bob's ack gave carol's message the outcome %v", code)
		}
		c.send(&wire.Frame{Type: wire.TypeAck, Slot: f.Slot, Instance: f.Instance, ID: f.ID})
		got.wait(t, 1, wire.Delivered)

		for i, size := range []int{10, 200 << 10} { // the second has a tail
			m := message(uint64(2+i), wire.AckOwner, strings.Repeat("x", size))
			m.Kind = wire.ToGroup
			bob.DeliverMulticast(ownership.NewMulticast(m, m.Ref, &got))
			f := new(wire.Frame)
			for f.Type != wire.TypeDeliver && c.recv(f) == nil { // a pong announces a large frame
			}
			if f.Slot != 1 || len(f.Payload) != size || f.Epoch != bob.Epoch() {
				t.Errorf("%d of %d bytes in slot %d, epoch %d", len(f.Payload), size, f.Slot, f.Epoch)
			}
			got.wait(t, m.Ref, wire.Delivered)
		}

		c.hangUp()
		<-bob.Done()
		<-carol.Done()
		if bob.CloseCode() != wire.ConnectionLost {
			t.Errorf("bob has ended with %v", bob.CloseCode())
		}
	})
}

func TestMistakesHarmNoOtherSlot(t *testing.T) {
	both(t, func(c *Config, _ *fakeNode) { c.MaxSessions, c.MaxConnections = 2, 1 }, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		r.loginHolder(c, 0)
		r.hold(c, slotLogin(1, "bob"))
		r.hold(c, slotLogin(2, "carol"))
		for _, wrong := range []struct {
			f    *wire.Frame
			want wire.Type
			code wire.Code
		}{
			{&wire.Frame{Type: wire.TypeSend, Slot: 9, To: "x", ID: 4}, wire.TypeResult, wire.BadRequest},
			{&wire.Frame{Type: wire.TypeCredit, Credit: 1}, wire.TypeResult, wire.BadRequest},
			{slotLogin(1, "mallory"), wire.TypeResult, wire.BadRequest},
			{slotLogin(0, "mallory"), wire.TypeResult, wire.BadRequest},
			{slotLogin(3, "one too many"), wire.TypeKick, wire.Busy},
			{&wire.Frame{Type: wire.TypeSend, Slot: 2, ID: 4}, wire.TypeResult, wire.BadRequest},
			{&wire.Frame{Type: wire.TypeSend, Slot: 2, To: "x", ID: 4, Payload: make([]byte, 2<<20)}, wire.TypeResult, wire.TooLarge},
			{&wire.Frame{Type: wire.TypeDeclare, Slot: 2, To: "x*", ID: 4}, wire.TypeResult, wire.BadRequest},
			{&wire.Frame{Type: wire.TypeAck, Slot: 2}, wire.TypeKick, wire.ProtocolError},
			{&wire.Frame{Type: wire.TypeSend, Slot: 2, To: "x", ID: 4}, wire.TypeResult, wire.BadRequest},
			{slotLogin(2, "no*id"), wire.TypeKick, wire.ProtocolError},
		} {
			c.send(wrong.f)
			if f := expectIn(t, c, wrong.f.Slot, wrong.want, wrong.code); f.ID != wrong.f.ID {
				t.Errorf("the answer to %v has the id %d", wrong.f.Type, f.ID)
			}
			roundTrip(t, c, 1)
		}
		if ws, ok := c.(*wsClient); ok {
			ws.write(`{"type":"ack","slot":"two"}`)
			expectIn(t, c, 0, wire.TypeResult, wire.BadRequest)
			roundTrip(t, c, 1)
		}
	})
}

func TestSlotFieldWithoutSlotsIsIgnored(t *testing.T) {
	r := newRig(t, answerWithSender)
	c := r.dialWS()
	r.login(c, "bob")
	c.write(`{"type":"send","slot":3,"to":"x","id":"1","ack":"owner"}`)
	expectIn(t, c, 0, wire.TypeResult, wire.Delivered)
}

func TestSlotNumberStartsAfresh(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		r.loginHolder(c, 0)
		for i := range 50 {
			s := r.hold(c, slotLogin(1, fmt.Sprint("user", i)))
			var got receipts
			for n := range uint64(20) {
				accept(t, s, message(n+1, wire.AckOwner, "x"), &got)
			}
			c.send(&wire.Frame{Type: wire.TypeBye, Slot: 1})
			arrived := uint64(0)
			for f := new(wire.Frame); c.recv(f) == nil && f.Type != wire.TypeKick; {
				if arrived++; f.Epoch != s.Epoch() || f.ID != arrived {
					t.Fatalf("user %d got %+v", i, f)
				}
			}
			for n := uint64(1); n <= 20; n++ {
				if code := got.of(n); code == wire.None || (code == wire.NotOwner) != (n > arrived) {
					t.Fatalf("%d messages arrived, and number %d has the outcome %v", arrived, n, code)
				}
			}
		}
	})
}

func TestCredit(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		r.loginHolder(c, 0)
		login := slotLogin(1, "slow")
		login.Credit = 2
		slow, quick := r.hold(c, login), r.hold(c, slotLogin(2, "quick"))
		var got receipts
		queued := uint64(0)
		for code := wire.None; code == wire.None; queued++ {
			m := message(queued+1, wire.AckOwner, strings.Repeat("x", 700))
			if queued%7 < 3 {
				code = slow.deliverCode(m, &got, nil)
			} else {
				code = slow.DeliverMulticast(ownership.NewMulticast(m, m.Ref, &got))
			}
			if code != wire.None && code != wire.Overloaded {
				t.Fatal(code)
			}
		}
		next := uint64(1)
		for _, credit := range []uint32{2, 1, 5, 100} {
			if next > 1 {
				c.send(&wire.Frame{Type: wire.TypeCredit, Slot: 1, Credit: credit})
			}
			for range credit {
				if f := expectIn(t, c, 1, wire.TypeDeliver, wire.None); f.ID != next || len(f.Payload) != 700 {
					t.Fatalf("message %d with %d bytes in place of %d", f.ID, len(f.Payload), next)
				}
				got.wait(t, next, wire.Delivered)
				next++
			}
			accept(t, quick, message(next, wire.AckNone, "x"), nil)
			expectIn(t, c, 2, wire.TypeDeliver, wire.None)
			roundTrip(t, c, 1)
			if code := got.of(next); code != wire.None {
				t.Fatalf("a message without credit has the outcome %v", code)
			}
		}
		slow.Close(wire.Kicked, "")
		expectIn(t, c, 1, wire.TypeKick, wire.Kicked)
		got.wait(t, next, wire.NotOwner)
		wait.Until(t, "the memory to be free", func() bool {
			c := quick.slot().c
			return c.messageBytes.Load() == 0 && c.answerBytes.Load() == 0
		})
	})
}

func TestSlowSlotsLeaveRoomForOthers(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	holder := r.loginHolder(c, 0)
	payload := strings.Repeat("x", 500<<10)
	for n := uint32(1); n <= 50; n++ {
		login := slotLogin(n, fmt.Sprint("slow", n))
		login.Credit = 1
		s := r.hold(c, login)
		accept(t, s, message(1, wire.AckNone, "x"), nil)
		expectIn(t, c, n, wire.TypeDeliver, wire.None)
		for i := uint64(2); s.deliverCode(message(i, wire.AckNone, payload), nil, nil) == wire.None; {
			i++
		}
	}
	if used := holder.carrier.messageBytes.Load(); used < mostMessageBytes/2 || used > mostMessageBytes*5/8 {
		t.Errorf("slow slots hold %d MiB", used>>20)
	}
	accept(t, r.hold(c, slotLogin(99, "quick")), message(1, wire.AckNone, "x"), nil)
	expectIn(t, c, 99, wire.TypeDeliver, wire.None)
}

func TestWaitingSlotBlocksNobody(t *testing.T) {
	goOn := make(chan struct{})
	r := newRig(t, func(c *Config, n *fakeNode) {
		answerWithSender(c, n)
		c.LoginTimeout = patience
		n.login = func(_ context.Context, s *Session, _ func(time.Duration)) (wire.Epoch, error) {
			if s.Client().ID == "late" {
				<-goOn
			}
			return 1, nil
		}
	})
	c := r.dial()
	r.loginHolder(c, 0)
	c.send(slotLogin(1, "late"))
	const fit = mostInbox/(1<<20) - 1
	for id := uint64(1); id <= fit+1; id++ {
		c.send(&wire.Frame{Type: wire.TypeSend, Slot: 1, To: "x", ID: id, Ack: wire.AckOwner, Payload: make([]byte, 1<<20)})
	}
	if f := expectIn(t, c, 1, wire.TypeResult, wire.Overloaded); f.ID != fit+1 {
		t.Errorf("message %d is refused", f.ID)
	}
	r.hold(c, slotLogin(2, "bob"))
	roundTrip(t, c, 2)
	close(goOn)
	expectIn(t, c, 1, wire.TypeWelcome, wire.None)
	for id := uint64(1); id <= fit; id++ {
		if f := expectIn(t, c, 1, wire.TypeResult, wire.Delivered); f.ID != id {
			t.Errorf("result %d in place of %d", f.ID, id)
		}
	}
}

func TestByeCancelsTheLoginOfASlot(t *testing.T) {
	r := newRig(t, func(c *Config, n *fakeNode) {
		c.LoginTimeout = patience
		n.login = func(ctx context.Context, s *Session, _ func(time.Duration)) (wire.Epoch, error) {
			if s.slot() != nil {
				<-ctx.Done()
			}
			return 1, ctx.Err()
		}
	})
	c := r.dial()
	r.loginHolder(c, 0)
	c.send(slotLogin(1, "bob"))
	c.send(&wire.Frame{Type: wire.TypeBye, Slot: 1})
	expectIn(t, c, 1, wire.TypeKick, wire.Bye)
}

func TestHolderThatDoesNotReadDelaysNoFence(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	holder := r.loginHolder(c, 0)
	bob := r.hold(c, slotLogin(1, "bob"))
	r.hold(c, slotLogin(2, "carol"))
	var got receipts
	sent, payload := 0, strings.Repeat("x", 1<<20)
	wait.Until(t, "a full queue", func() bool {
		code := bob.deliverCode(message(uint64(sent+1), wire.AckOwner, payload), &got, nil)
		if code == wire.None {
			sent++
		}
		return code == wire.Overloaded
	})
	bob.Close(wire.Replaced, "")
	<-bob.Fenced()
	if n, twice := got.count(); n != sent || twice != 0 || holder.CloseCode() != wire.None {
		t.Fatalf("%d receipts for %d messages, %d twice; the connection has the code %v", n, sent, twice, holder.CloseCode())
	}
	for f := new(wire.Frame); c.recv(f) == nil && f.Type != wire.TypeKick; {
		if code := got.of(f.ID); code == wire.NotOwner {
			t.Errorf("message %d has arrived, and has the outcome %v", f.ID, code)
		}
	}
	roundTrip(t, c, 2)
}

func TestSlotGetsNoMessageWithoutTheLease(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	r.loginHolder(c, 0)
	bob := r.hold(c, slotLogin(1, "bob"))
	r.node.mayNot.Store(true)
	var got receipts
	accept(t, bob, message(1, wire.AckOwner, "x"), &got)
	roundTrip(t, c, 1)
	roundTrip(t, c, 1)
	r.node.mayNot.Store(false)
	expectIn(t, c, 1, wire.TypeDeliver, wire.None)
	got.wait(t, 1, wire.Delivered)
}

func TestOnlyTheConnectionGetsGoaway(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	holder := r.loginHolder(c, 0)
	bob := r.hold(c, slotLogin(1, "bob"))
	bob.Goaway(wire.Draining, patience)
	holder.Goaway(wire.Draining, patience)
	if f := expectIn(t, c, 0, wire.TypeGoaway, wire.Draining); len(f.Addrs) == 0 {
		t.Error("goaway names no other node")
	}
	roundTrip(t, c, 1)
	holder.Close(wire.Draining, "")
	expectKick(t, c, wire.Draining)
	if <-bob.Done(); bob.CloseCode() != wire.Draining {
		t.Errorf("bob has ended with %v", bob.CloseCode())
	}
}

func TestIdleSlotHasNoGoroutineAndNoTimer(t *testing.T) {
	const count = 500
	clock := newManualClock()
	r := newRig(t, func(c *Config, _ *fakeNode) { c.clock, c.Idle = clock, time.Hour })
	c := r.dial()
	r.loginHolder(c, 0)
	before := runtime.NumGoroutine()
	var last *Session
	for n := uint32(1); n <= count; n++ {
		last = r.hold(c, slotLogin(n, fmt.Sprint("user", n)))
	}
	wait.Until(t, "the goroutines to end", func() bool { return runtime.NumGoroutine() < before+count/10 })
	last.mu.Lock()
	last.liveness.expireLocked(clock.Now().Add(65 * time.Second))
	last.liveness.rearmLocked()
	last.mu.Unlock()
	clock.mu.Lock()
	timers := len(clock.timers)
	clock.mu.Unlock()
	if timers > 5 {
		t.Errorf("%d timers", timers)
	}
	clock.advance(65*time.Second - tick)
	roundTrip(t, c, count)
	clock.advance(tick)
	expectIn(t, c, count, wire.TypeKick, wire.TokenExpired)
	roundTrip(t, c, 1)
}

func TestProgramHasSlotsWithoutTokens(t *testing.T) {
	r := newRig(t, func(c *Config, _ *fakeNode) { c.MaxSessions = 1 })
	nc, err := r.connectOwnSlots(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c := &tcpClient{t, nc}
	defer c.hangUp()
	for n := uint32(1); n <= 3; n++ {
		if _, inside := r.hold(c, slotLogin(n, fmt.Sprint("room", n))).Program(); !inside {
			t.Error("the slot of a program belongs to none")
		}
		roundTrip(t, c, n)
	}
	r.login(r.dial(), "bob") // they have taken no client's place
}

func TestHolderCountsAsItsSlots(t *testing.T) {
	const most = 20
	r := newRig(t, func(c *Config, _ *fakeNode) { c.MaxSessions = most })
	c := r.dial()
	r.loginHolder(c, 0)
	for n := uint32(1); n <= 3*most; n++ {
		c.send(slotLogin(n, fmt.Sprint("user", n)))
	}
	var held []uint32
	for range 3 * most {
		var f wire.Frame
		if err := c.recv(&f); err != nil || f.Type != wire.TypeWelcome && f.Code != wire.Busy {
			t.Fatalf("%v %v: %v", f.Type, f.Code, err)
		}
		if f.Type == wire.TypeWelcome {
			held = append(held, f.Slot)
		}
	}
	if len(held) != most || r.Count() != r.Capacity() {
		t.Fatalf("%d slots; %d of %d sessions", len(held), r.Count(), r.Capacity())
	}
	late := r.dial()
	late.send(loginFrame("late"))
	expectKick(t, late, wire.Busy)
	c.send(&wire.Frame{Type: wire.TypeBye, Slot: held[0]})
	expectIn(t, c, held[0], wire.TypeKick, wire.Bye)
	r.login(r.dial(), "late")
}

// pauseWriter takes the place of a connection's writer, so that frames gather.
func pauseWriter(t *testing.T, holder *Session) (resume func()) {
	wait.Until(t, "the writer to end", func() bool {
		holder.mu.Lock()
		defer holder.mu.Unlock()
		idle := !holder.writer.writing
		holder.writer.writing = true
		return idle
	})
	return func() {
		holder.mu.Lock()
		defer holder.mu.Unlock()
		holder.writer.writing = false
		holder.out.wakeLocked()
	}
}

// The results fill several chunks of the connection's queue, and then those of the slots.
func TestResultsKeepTheirPlaceInTheirSlot(t *testing.T) {
	const slots, results = 3, 2000
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		holder := r.loginHolder(c, 0)
		var held []*Session
		for i := range slots {
			held = append(held, r.hold(c, slotLogin(uint32(i+1), fmt.Sprint("user", i))))
		}
		resume := pauseWriter(t, holder)
		for id := uint64(1); id <= results; id++ {
			for i, s := range held {
				code := wire.Delivered
				if i > 0 && id == uint64(i*100) { // this one needs a turn
					code = wire.Offline
				}
				s.Ended(id, wire.Outcome{Code: code})
			}
		}
		resume()
		last := map[uint32]uint64{}
		for range slots * results {
			var f wire.Frame
			if err := c.recv(&f); err != nil || f.Type != wire.TypeResult || f.ID != last[f.Slot]+1 {
				t.Fatalf("after result %d, slot %d got %v %d: %v", last[f.Slot], f.Slot, f.Type, f.ID, err)
			}
			last[f.Slot] = f.ID
		}
	})
}

func TestErrorsHoldUpOnlyNewSlots(t *testing.T) {
	const errors = 20_000
	r := newRig(t, nil)
	c := r.dial()
	holder := r.loginHolder(c, 0)
	bob := r.hold(c, slotLogin(1, "bob"))
	resume := pauseWriter(t, holder)
	for range errors {
		c.send(&wire.Frame{Type: wire.TypeCredit, Slot: 2, Credit: 1})
	}
	c.send(slotLogin(2, "carol"))
	wait.Until(t, "carol's login", func() bool { return r.Count() == 3 })
	accept(t, bob, message(1, wire.AckNone, "x"), nil)
	resume()

	at := map[wire.Type]int{}
	for i := range errors + 2 {
		var f wire.Frame
		_ = c.recv(&f) // an error has no id, and a missing frame shows below
		at[f.Type] = i
	}
	if len(at) != 3 || at[wire.TypeDeliver] > errors/2 || at[wire.TypeWelcome] != errors+1 {
		t.Errorf("the last frame of each type came at %v", at)
	}
}

// FuzzSlotFrames sends any sequence of frames to a few slots. The connection must survive it, end each slot with
// one kick, and keep no memory.
func FuzzSlotFrames(f *testing.F) {
	f.Add([]byte{1, 1, 4, 1, 12, 1, 1, 1, 46, 1, 8, 1}, false)
	f.Add([]byte{1, 6, 8, 26, 8, 38, 12, 2, 1, 2, 47, 2, 48, 3, 1, 3, 6, 3, 2, 3}, true)
	f.Fuzz(func(t *testing.T, script []byte, fenced bool) {
		r := newRig(t, func(c *Config, n *fakeNode) {
			answerWithSender(c, n)
			c.clock = newManualClock()
		})
		c := r.dial()
		holder := r.loginHolder(c, map[bool]wire.Flag{true: 1}[fenced])
		for i := 1; i < min(len(script), 200); i += 2 {
			frame := slotLogin(1+uint32(script[i]%4), "bob")
			frame.Type, frame.To, frame.ID = wire.Type(script[i-1]), "x", uint64(i)
			frame.Handover, frame.Credit = uint32(script[i]>>2&15), uint32(script[i]>>6)
			c.send(frame)
		}
		for n := uint32(1); n <= 4; n++ {
			c.send(&wire.Frame{Type: wire.TypeBye, Slot: n})
		}
		c.send(&wire.Frame{Type: wire.TypePing})
		for frame := new(wire.Frame); frame.Type != wire.TypePong || frame.Slot != 0; {
			*frame = wire.Frame{}
			if err := c.recv(frame); frame.Type == 0 {
				t.Fatalf("the connection has ended: %v", err)
			}
		}
		wait.Until(t, "all slots to end", func() bool {
			n, _ := holder.Slots()
			counted, holders := r.slots.read()
			return n+counted+holders == 0 && holder.carrier.answerBytes.Load() == 0 &&
				holder.carrier.room.Free() == mostWaitingBytes
		})
		c.hangUp()
	})
}
