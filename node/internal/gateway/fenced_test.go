package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
	"imroute/testdata/kit/wait"
)

// fencedRig is a holder of fenced slots that has just got a lease.
type fencedRig struct {
	*rig
	c         *tcpClient
	clock     *manualClock
	holder    *Session
	instances chan ondemand.Instance
}

func newFencedRig(t *testing.T) *fencedRig {
	r := &fencedRig{clock: newManualClock(), instances: make(chan ondemand.Instance, 1)}
	r.rig = newRig(t, func(c *Config, n *fakeNode) {
		checksTokens(t, c)
		c.clock, c.Idle, c.DevMode = r.clock, time.Hour, true
		n.instances = r.instances
	})
	r.c = r.dial()
	r.holder = r.loginHolder(r.c, 1)
	r.renew(handover.Lease)
	t.Cleanup(func() { // the gateway cannot close before the lease is over
		r.holder.Close(wire.ShuttingDown, "")
		<-r.holder.Fenced()
		r.clock.jump(handover.Lease)
	})
	return r
}

func (r *fencedRig) renew(want time.Duration) {
	r.t.Helper()
	r.c.send(&wire.Frame{Type: wire.TypePing, Sent: 77})
	if f := expectIn(r.t, r.c, 0, wire.TypePong, wire.None); f.Sent != 77 || int64(f.LeaseMS) != want.Milliseconds() {
		r.t.Fatalf("a lease of %d ms for %d, want %v", f.LeaseMS, f.Sent, want)
	}
}

func (r *fencedRig) step(slot, step uint32) {
	r.c.send(&wire.Frame{Type: wire.TypePing, Slot: slot, Handover: step, Text: "no disk"})
}

func roomLogin(slot, step uint32) *wire.Frame {
	f := slotLogin(slot, "room-"+string(rune('0'+slot)))
	f.Handover, f.TimeoutMS = step, 2000
	return f
}

// awaitTimers waits until the clock has got so many timers in all.
func (r *fencedRig) awaitTimers(n int) {
	wait.Until(r.t, "a timer", func() bool { return r.timers() >= n })
}

func (r *fencedRig) timers() int {
	r.clock.mu.Lock()
	defer r.clock.mu.Unlock()
	return len(r.clock.timers)
}

func TestHolderLeaseEndsWithTheNodes(t *testing.T) {
	r := newFencedRig(t)
	for _, left := range []time.Duration{time.Second, 0} {
		r.node.lease.Store(new(func() time.Duration { return left }))
		r.renew(left)
	}
}

func TestFenceWaitsForTheConfirmation(t *testing.T) {
	r := newFencedRig(t)
	room := r.hold(r.c, slotLogin(1, "room"))
	room.Close(wire.Replaced, "")
	expectIn(t, r.c, 1, wire.TypeKick, wire.Replaced)
	r.c.send(slotLogin(1, "next"))
	expectIn(t, r.c, 1, wire.TypeResult, wire.BadRequest)
	if isFenced(room) {
		t.Fatal("the slot is fenced without a confirmation")
	}
	r.c.send(&wire.Frame{Type: wire.TypeBye, Slot: 1})
	next := r.hold(r.c, slotLogin(1, "next"))
	<-room.Fenced()

	r.c.send(&wire.Frame{Type: wire.TypeBye, Slot: 1}) // a confirmation in advance
	expectIn(t, r.c, 1, wire.TypeKick, wire.Bye)
	<-next.Fenced()

	last := r.hold(r.c, slotLogin(2, "last"))
	r.c.send(&wire.Frame{Type: wire.TypeBye})
	<-last.Fenced()
}

func TestUnconfirmedKickWaitsForTheLastLease(t *testing.T) {
	r := newFencedRig(t)
	room := r.hold(r.c, slotLogin(1, "room"))
	timers := r.timers()
	room.Close(wire.Replaced, "")
	expectIn(t, r.c, 1, wire.TypeKick, wire.Replaced)
	r.awaitTimers(timers + 1)
	r.clock.advance(2 * time.Second)
	r.renew(handover.Lease)
	r.clock.advance(time.Second)
	expectKick(t, r.c, wire.LeaseLost)
	r.clock.advance(2*time.Second - tick)
	if isFenced(room) {
		t.Fatal("the slot is fenced before the lease is over")
	}
	r.clock.advance(tick)
	<-room.Fenced()
}

func TestBrokenConnectionConfirmsNothing(t *testing.T) {
	r := newFencedRig(t)
	room := r.hold(r.c, slotLogin(1, "room"))
	r.c.hangUp()
	<-r.holder.Done()
	r.clock.advance(handover.Lease - tick)
	if isFenced(room) {
		t.Fatal("the slot is fenced before the lease is over")
	}
	r.clock.advance(tick)
	<-room.Fenced()
}

func TestSilentHolderLosesItsIDs(t *testing.T) {
	r := newFencedRig(t)
	room := r.hold(r.c, slotLogin(1, "room"))
	r.clock.advance(handover.Lease - tick)
	r.renew(handover.Lease)
	r.clock.advance(handover.Lease)
	expectKick(t, r.c, wire.LeaseLost)
	<-room.Fenced()
}

func TestOrderlyMoveOfASlotWithoutCredit(t *testing.T) {
	r := newFencedRig(t)
	login := roomLogin(1, handover.Offer)
	login.Credit = 1
	room := r.hold(r.c, login)
	var got receipts
	accept(t, room, message(1, wire.AckOwner, "x"), &got)
	expectIn(t, r.c, 1, wire.TypeDeliver, wire.None)
	accept(t, room, message(2, wire.AckOwner, "x"), &got)
	answer := message(3, wire.AckOwner, "x")
	answer.Re, answer.ReInstance = 1, 1
	accept(t, room, answer, &got)
	if f := expectIn(t, r.c, 1, wire.TypeDeliver, wire.None); f.ID != 3 {
		t.Fatalf("message %d in place of the answer", f.ID)
	}

	r.step(1, handover.Release)
	expectIn(t, r.c, 1, wire.TypeDeliver, wire.None)
	if f := expectIn(t, r.c, 1, wire.TypeGoaway, wire.Bye); f.Handover != handover.Sealed || f.TimeoutMS != 2000 {
		t.Errorf("step %d with %d ms", f.Handover, f.TimeoutMS)
	}
	if code := room.deliverCode(message(4, wire.AckOwner, "x"), &got, nil); code != wire.NotOwner {
		t.Errorf("a sealed slot answers %v", code)
	}
	roundTrip(t, r.c, 1)
	r.step(1, handover.Finished)
	expectIn(t, r.c, 1, wire.TypeKick, wire.Bye)
	r.c.send(&wire.Frame{Type: wire.TypeBye, Slot: 1})
	<-room.Fenced()
}

// ask has the kind start an id, and returns the reply once the holder has done its part.
func (r *fencedRig) ask(in ondemand.Instance, id string, holder func()) ondemand.Reply {
	r.t.Helper()
	reply := make(chan ondemand.Reply, 1)
	go func() { reply <- in.Answer(ondemand.Request{Start: id}) }()
	if f := expectIn(r.t, r.c, 0, wire.TypeStart, wire.None); f.To != id {
		r.t.Fatalf("start of %q, want %q", f.To, id)
	}
	holder()
	return <-reply
}

func TestKindOfAHolder(t *testing.T) {
	r := newFencedRig(t)
	declare := func(f wire.Frame, want wire.Code) {
		t.Helper()
		f.Type, f.ID = wire.TypeDeclare, 1
		r.c.send(&f)
		expectIn(t, r.c, 0, wire.TypeResult, want)
	}
	want := func(got ondemand.Reply, code wire.Code, load int) {
		t.Helper()
		if got.Code != code || got.Load != load {
			t.Fatalf("%+v, want %v and a load of %d", got, code, load)
		}
	}
	declare(wire.Frame{To: "room"}, wire.BadRequest)
	declare(wire.Frame{To: "room-*", Limit: 2}, wire.OK)
	declare(wire.Frame{To: "room-*"}, wire.Refused)
	in := <-r.instances

	timers := r.timers()
	want(r.ask(in, "room-1", func() {
		r.awaitTimers(timers + 2)
		r.clock.advance(loginWait)
	}), wire.NotReady, 0)
	r.renew(handover.Lease)
	want(r.ask(in, "room-1", func() {
		r.c.send(&wire.Frame{Type: wire.TypeStart, To: "room-1", Code: wire.Overloaded})
	}), wire.Overloaded, 0)

	var room *Session
	failed := r.ask(in, "room-1", func() {
		room = r.hold(r.c, roomLogin(1, handover.Paused))
		r.step(1, handover.Failed)
	})
	if failed.Code != wire.Unavailable || failed.Text != "the id could not be opened: no disk" {
		t.Errorf("%+v", failed)
	}
	r.clock.advance(tick)
	expectIn(t, r.c, 1, wire.TypeKick, wire.Unavailable)
	r.c.send(&wire.Frame{Type: wire.TypeBye, Slot: 1})
	<-room.Done()

	for n := uint32(1); n <= 2; n++ {
		login := roomLogin(n, handover.Paused)
		want(r.ask(in, login.Client, func() {
			if code := r.hold(r.c, login).deliverCode(message(1, wire.AckNone, "x"), nil, nil); code != wire.NotReady {
				t.Errorf("an id that is opening answers %v", code)
			}
			r.step(n, handover.Ready)
		}), wire.OK, int(n))
	}
	want(in.Answer(ondemand.Request{Start: "room-3"}), wire.Overloaded, 2)

	in.Answer(ondemand.Request{ShedTo: 1})
	r.step(expect(t, r.c, wire.TypePong).Slot, handover.Move)
	expect(t, r.c, wire.TypeGoaway)
	declare(wire.Frame{To: "room-*", End: 1}, wire.OK)
	want(in.Answer(ondemand.Request{Start: "room-3"}), wire.NotReady, 2)
}

// declared returns the instance of the kind "room-*".
func (r *fencedRig) declared() ondemand.Instance {
	r.t.Helper()
	r.c.send(&wire.Frame{Type: wire.TypeDeclare, To: "room-*", ID: 1})
	expectIn(r.t, r.c, 0, wire.TypeResult, wire.OK)
	return <-r.instances
}

func TestKindCountsOnlyItsOwnIDs(t *testing.T) {
	r := newFencedRig(t)
	in := r.declared()
	byField, byToken, device, own := roomLogin(1, handover.Paused), roomLogin(2, handover.Paused),
		roomLogin(3, handover.Paused), roomLogin(4, handover.Paused)
	byField.Tenant, byField.Client = "acme", "room-4"
	byToken.Client, byToken.Token = "room-4", token(t, wire.ClientID{Tenant: "other", ID: "room-4"}, r.clock.Now(), time.Hour)
	device.Client = "room-4/tv"
	own.Client, own.Token = "", token(t, wire.ClientID{ID: "room-4"}, r.clock.Now(), time.Hour)
	var epoch wire.Epoch
	reply := r.ask(in, "room-4", func() {
		for _, login := range []*wire.Frame{byField, byToken, device, own} {
			r.c.send(login)
			epoch = expectIn(t, r.c, login.Slot, wire.TypeWelcome, wire.None).Epoch
			r.step(login.Slot, handover.Ready)
			roundTrip(t, r.c, login.Slot)
		}
	})
	if reply.Code != wire.OK || reply.Epoch != epoch || reply.Load != 1 {
		t.Errorf("%+v, want epoch %d and a load of 1", reply, epoch)
	}
}

func TestRebalanceWaitsOnlyForAHolderThatIsWorking(t *testing.T) {
	r := newFencedRig(t)
	in := r.declared()
	r.hold(r.c, roomLogin(1, handover.Paused)) // it is still opening, and so stays
	for _, n := range []uint32{2, 3} {
		r.hold(r.c, roomLogin(n, handover.Paused))
		r.step(n, handover.Ready)
		roundTrip(t, r.c, n)
	}
	in.Answer(ondemand.Request{ShedTo: 1})
	for range 2 {
		if f := expect(t, r.c, wire.TypePong); f.Handover != handover.Due {
			t.Fatalf("slot %d gets step %d", f.Slot, f.Handover)
		}
	}
	r.step(2, handover.Working)
	roundTrip(t, r.c, 2)
	r.clock.advance(dueAnswerTime)
	expectIn(t, r.c, 3, wire.TypeGoaway, wire.Bye)
	roundTrip(t, r.c, 2)
	r.step(2, handover.Move)
	expectIn(t, r.c, 2, wire.TypeGoaway, wire.Bye)
}

func TestTrialReleasesTheQuietestID(t *testing.T) {
	r := newFencedRig(t)
	in := r.declared()
	if reply := in.Answer(ondemand.Request{Trial: true}); reply.Released != "" {
		t.Fatalf("an empty instance has released %q", reply.Released)
	}
	r.hold(r.c, roomLogin(1, handover.Paused)) // it is still opening
	rooms := map[uint32]*Session{}
	for _, n := range []uint32{3, 2, 4} {
		rooms[n] = r.hold(r.c, roomLogin(n, handover.Paused))
		r.step(n, handover.Ready)
		roundTrip(t, r.c, n)
		r.clock.advance(tick)
		accept(t, rooms[n], message(1, wire.AckNone, "x"), nil)
		expectIn(t, r.c, n, wire.TypeDeliver, wire.None)
	}
	reply := make(chan ondemand.Reply, 1)
	go func() { reply <- in.Answer(ondemand.Request{Trial: true}) }()
	expectIn(t, r.c, 3, wire.TypePong, wire.None)
	r.step(3, handover.Move)
	expectIn(t, r.c, 3, wire.TypeGoaway, wire.Bye)
	r.step(3, handover.Finished)
	expectIn(t, r.c, 3, wire.TypeKick, wire.Bye)
	if len(reply) > 0 {
		t.Fatal("the id counts as released before the confirmation")
	}
	r.c.send(&wire.Frame{Type: wire.TypeBye, Slot: 3})
	if got := <-reply; got.Released != "room-3" {
		t.Errorf("%+v", got)
	}
	roundTrip(t, r.c, 2)
	roundTrip(t, r.c, 4)
}
