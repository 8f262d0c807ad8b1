package routing

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// A sender that asks how many devices were reached must also reach devices that this node's table
// does not have yet.
func TestSearchFindsLateDevices(t *testing.T) {
	g := newRouterRig(t)
	alice := g.login("alice", 10)
	phone, web := g.login("eve/phone", 11), g.login("eve/web", 12)
	g.routes["eve/phone"] = route("eve/phone", rigSelf, 11)
	unknown := route("eve/web", rigSelf, 12)
	refreshed := make(chan error)
	g.refresh = func(ctx context.Context) error {
		select {
		case err := <-refreshed:
			if err == nil {
				g.set(func() { g.routes["eve/web"] = unknown })
			}
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	send := func(counter uint64, ack wire.AckMode, timeout time.Duration) {
		g.Send(alice, nil, alice.message(wire.ToUser, "eve", counter, ack), timeout)
	}
	quiet := func() {
		wait.For(t, "nothing is kept", func() error {
			if g.searches.Load() != 0 || g.inFlight.bytes.Load() != 0 {
				return fmt.Errorf("%d running, %d bytes", g.searches.Load(), g.inFlight.bytes.Load())
			}
			return nil
		})
	}
	send(1, wire.AckNone, patience) // no question about the number: no read
	if len(phone.took()) != 1 {
		t.Errorf("phone took %v", phone.took())
	}
	send(2, wire.AckOwner, patience)
	if len(phone.took()) != 2 { // the message leaves at once; only the count waits
		t.Errorf("phone took %v", phone.took())
	}
	refreshed <- nil
	alice.wants(t, "2 delivered reached 2")
	if len(web.took()) != 1 {
		t.Errorf("web took %v", web.took())
	}
	send(3, wire.AckOwner, patience)
	refreshed <- nil
	alice.wants(t, "3 delivered reached 2")
	send(4, wire.AckOwner, patience)
	refreshed <- errors.New("no quorum")
	alice.wants(t, "4 delivered reached 2") // counts only the known devices
	send(5, wire.AckOwner, 100*time.Millisecond)
	alice.wants(t, "5 delivered reached 2") // the read gets half of the time-out
	if len(phone.took()) != 5 || len(web.took()) != 4 {
		t.Errorf("twice to one of them: %v, %v", phone.took(), web.took())
	}
	quiet()

	send(6, wire.AckOwner, patience) // the node ends while it reads
	g.end()
	alice.wants(t, "6 delivered reached 2")
	quiet()
}

// TestShortTimeoutEndsNoOtherSearch: each message's own time-out limits its search for devices.
// Shorter time-outs of other senders have no effect.
func TestShortTimeoutEndsNoOtherSearch(t *testing.T) {
	g := newRouterRig(t)
	patient, hasty := g.login("patient", 10), g.login("hasty", 13)
	g.login("eve/phone", 11)
	g.login("eve/web", 12)
	g.routes["eve/phone"] = route("eve/phone", rigSelf, 11)
	gates := []chan struct{}{make(chan struct{}), make(chan struct{})}
	var reads atomic.Int32
	g.refresh = func(ctx context.Context) error {
		gate := gates[min(int(reads.Add(1)), len(gates))-1]
		select {
		case <-gate:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	send := func(from *fakeSession, counter uint64, timeout time.Duration) {
		g.Send(from, nil, from.message(wire.ToUser, "eve", counter, wire.AckOwner), timeout)
	}
	send(patient, 1, patience)
	wait.For(t, "the first read", func() error {
		if reads.Load() == 0 {
			return errors.New("nobody reads")
		}
		return nil
	})
	send(patient, 2, patience)
	send(hasty, 1, 100*time.Millisecond)
	close(gates[0])
	patient.wants(t, "1 delivered reached 1")
	hasty.wants(t, "1 delivered reached 1") // no read finished in time
	g.set(func() { g.routes["eve/web"] = route("eve/web", rigSelf, 12) })
	close(gates[1])
	patient.wants(t, "2 delivered reached 2")
}

// TestTextBelongsToCode: the outcome of a message to several devices has a text that matches its
// code.
func TestTextBelongsToCode(t *testing.T) {
	var told wire.Outcome
	all := &userMessage{sender: outcomes(func(o wire.Outcome) { told = o }), ack: wire.AckOwner}
	all.open = 3
	for i, o := range []wire.Outcome{
		{Code: wire.Timeout, Text: "it may have been delivered"}, {Code: wire.Overloaded, Text: "no room"}, {Code: wire.Offline},
	} {
		(&device{userMessage: all, id: fmt.Sprint("eve/", i)}).Ended(1, o)
	}
	if told.Code != wire.Timeout || told.Text != "it may have been delivered" || told.Missed.Count != 2 {
		t.Errorf("told %+v", told)
	}
}

// outcomes is a sender that records outcomes.
type outcomes func(wire.Outcome)

func (f outcomes) Ended(_ uint64, o wire.Outcome) { f(o) }
