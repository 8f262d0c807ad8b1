package faults

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
)

// atNodeAndGuest runs a test for the program of node 0, and for a guest of that node.
func atNodeAndGuest(t *testing.T, test func(*testing.T, *programRig, hold.IDs)) {
	t.Parallel()
	t.Run("node", func(t *testing.T) {
		withPrograms(t, func(t *testing.T, r *programRig) { test(t, r, r.node(0)) })
	})
	t.Run("guest", func(t *testing.T) {
		withPrograms(t, func(t *testing.T, r *programRig) { test(t, r, r.guest(0)) })
	})
}

var echoHandler = hold.Handler{Message: func(m client.Message) { m.Reply(m.Payload) }}

// The answer overtakes messages of its own sender, and these must not count as repeats afterwards.
func TestBacklogDelaysNoAnswerAndNoOtherID(t *testing.T) {
	atNodeAndGuest(t, func(t *testing.T, r *programRig, at hold.IDs) {
		const backlog, size = 180, 10 << 10 // more than the id and its credit take
		sender := r.hold(r.node(0), "sender", echoHandler)
		r.hold(at, "other", echoHandler)
		var handled atomic.Uint32
		goOn := make(chan struct{})
		busy := r.hold(at, "busy", hold.Handler{Message: func(m client.Message) {
			<-goOn
			if got, want := uint32(m.Payload[0]), handled.Add(1)-1; got != want {
				t.Errorf("message %d came in place of %d", got, want)
			}
		}})
		for i := range byte(backlog) {
			payload := make([]byte, size)
			payload[0] = i
			_, err := sender.SendAsync("busy", payload, wire.AckNone, time.Minute, nil)
			r.ok(err)
		}
		time.Sleep(time.Second)
		if result, _ := sender.Send(t.Context(), "busy", nil, client.WithTimeout(time.Second)); result.Code == wire.Delivered {
			t.Error("the program takes messages without a limit")
		}
		r.call(r.node(1), "other", wire.OK)
		if _, err := busy.Request(t.Context(), client.ToClient("sender"), nil); err != nil {
			t.Errorf("the request of the busy id: %v", err)
		}
		close(goOn)
		time.Sleep(5 * time.Second)
		if handled.Load() != backlog {
			t.Errorf("%d of %d messages were handled", handled.Load(), backlog)
		}
	})
}

// Messages to a group wait in the slot's inbox, which takes about 4,000.
func TestBurstOfAProgramIsNotRefused(t *testing.T) {
	atNodeAndGuest(t, func(t *testing.T, r *programRig, at hold.IDs) {
		const burst = 6000
		var got atomic.Int32
		r.hold(r.node(0), "member", hold.Handler{Groups: []string{"hall"}, Message: func(client.Message) { got.Add(1) }})
		sender := r.hold(at, "sender", hold.Handler{})
		for range burst {
			_, err := sender.SendToAsync(client.ToGroup("hall"), []byte("x"), wire.AckNone, time.Minute, nil)
			r.ok(err)
		}
		time.Sleep(5 * time.Second)
		if got.Load() != burst || sender.Context().Err() != nil {
			t.Errorf("%d of %d messages have arrived; the sender: %v", got.Load(), burst, sender.Err())
		}
	})
}

func TestGuestHoldsMoreIDsThanStreams(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		const ids = 1500
		g := r.guest(0)
		var holds sync.WaitGroup
		for i := range ids {
			holds.Go(func() {
				if _, err := g.Hold(t.Context(), fmt.Sprint("room-", i), echoHandler); err != nil {
					t.Error(err)
				}
			})
		}
		holds.Wait()
		time.Sleep(time.Minute) // longer than a silent client may stay
		r.call(r.node(1), "room-0", wire.OK)
		r.call(g, fmt.Sprint("room-", ids-1), wire.OK)
		g.Close()
		time.Sleep(time.Second)
		for _, i := range []int{0, ids / 2, ids - 1} {
			_, err := r.node(1).HoldIfFree(t.Context(), fmt.Sprint("room-", i), echoHandler)
			r.ok(err)
		}
	})
}
