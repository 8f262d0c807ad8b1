package faults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
)

func TestKindLifeCycle(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		rooms := newCounters()
		instances := []hold.Instance{r.node(0), r.node(1), r.guest(2)}
		for i, instance := range instances {
			kind := rooms.kind(fmt.Sprint(i))
			kind.Limit, kind.Idle = 3, 10*time.Second
			r.ok(instance.Declare(r.ctx, kind))
		}
		var callers sync.WaitGroup
		for i := range 9 {
			callers.Go(func() { r.call(instances[i%3], "room-0", wire.OK) })
		}
		callers.Wait()
		for i := 1; i < 9; i++ {
			if got := rooms.spread(); i == 6 && got != "map[0:2 1:2 2:2]" {
				t.Errorf("the instances have %s", got)
			}
			r.call(r.node(2), fmt.Sprint("room-", i), wire.OK)
		}
		r.call(r.node(2), "room-9", wire.Overloaded)
		r.call(r.node(2), "hall-1", wire.Offline)
		r.call(r.node(2), "room-1/phone", wire.Offline)
		for range 3 {
			time.Sleep(4 * time.Second)
			r.call(r.node(2), "room-1", wire.OK)
		}
		if rooms.opens != 9 || len(rooms.at) != 1 {
			t.Errorf("%d rooms were opened, and after the idle time there are %v", rooms.opens, rooms.at)
		}
		if got := r.call(r.node(2), "room-0", wire.OK); got != "10" {
			t.Errorf("the tenth call is counted as %s", got)
		}
	})
}

func TestKindFailsToOpen(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		open := func(_ context.Context, h *hold.Held) (hold.Handler, error) {
			time.Sleep(300 * time.Millisecond)
			if h.ID().ID == "bad-panicked" {
				panic("a bug")
			}
			return hold.Handler{}, errors.New("no database")
		}
		r.ok(r.guest(1).Declare(r.ctx, hold.Kind{Pattern: "bad-*", Open: open}))
		for _, cause := range []string{"panicked", "database"} {
			began := time.Now()
			var callers sync.WaitGroup
			for i := range 6 {
				callers.Go(func() {
					text := r.call(r.node(i%3), "bad-"+cause, wire.Unavailable)
					if i == 0 && !strings.Contains(text, cause) || time.Since(began) > 2*time.Second {
						t.Errorf("%q after %v", text, time.Since(began))
					}
				})
				time.Sleep(60 * time.Millisecond)
			}
			callers.Wait()
			time.Sleep(200 * time.Millisecond)
			_, err := r.node(0).HoldIfFree(r.ctx, "bad-"+cause, hold.Handler{})
			r.ok(err)
		}
		if _, err := r.guests[0].Dial(r.ctx, "bad-stream"); !strings.Contains(fmt.Sprint(err), "no database") {
			t.Errorf("a stream: %v", err)
		}
	})
}

// Open asks its own caller, whose messages wait in order. A stream starts an id too, and keeps it open.
func TestKindWaitsForOpen(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		open := func(ctx context.Context, h *hold.Held) (hold.Handler, error) {
			time.Sleep(200 * time.Millisecond)
			_, err := h.Request(ctx, client.ToClient("caller"), nil)
			var text []byte
			return hold.Handler{
				Message: func(m client.Message) {
					text = append(text, m.Payload...)
					m.Reply(text)
				},
				Stream: func(_ context.Context, c net.Conn) {
					time.Sleep(3 * time.Second)
					fmt.Fprint(c, "still open")
				},
			}, err
		}
		r.ok(r.node(1).Declare(r.ctx, hold.Kind{Pattern: "doc-*", Open: open, Idle: time.Second}))
		for i := range 2 {
			caller := r.hold(r.node(i), "caller", hold.Handler{Message: func(m client.Message) { m.Reply(nil) }})
			id := fmt.Sprint("doc-", i)
			for _, letter := range []byte("abcdef") {
				_, err := caller.Send(r.ctx, id, []byte{letter}, client.WithAck(wire.AckNone))
				r.ok(err)
			}
			if reply, err := caller.Request(r.ctx, client.ToClient(id), nil); string(reply.Payload) != "abcdef" {
				t.Errorf("%q, %v", reply.Payload, err)
			}
		}
		stream, err := r.guest(2).Dial(r.ctx, "doc-stream")
		r.ok(err)
		defer stream.Close()
		if text, err := io.ReadAll(stream); string(text) != "still open" {
			t.Errorf("%q, %v", text, err)
		}
	})
}

// An instance that was cut off, or drained for a while, opens ids again.
func TestKindSurvivesFaults(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		declare := func(at *simNode) {
			open := func(context.Context, *hold.Held) (hold.Handler, error) {
				return hold.Handler{Message: func(m client.Message) { m.Reply([]byte(at.name)) }}, nil
			}
			r.ok(at.n.Declare(r.ctx, hold.Kind{Pattern: "room-*", Open: open}))
		}
		expect := func(id, at string) {
			t.Helper()
			reply, err := r.node(0).Request(r.ctx, client.ToClient(id), nil, client.WithTimeout(20*time.Second))
			if string(reply.Payload) != at {
				t.Errorf("%s is at %q (%v), want %s", id, reply.Payload, err, at)
			}
		}
		declare(r.nodes[1])
		expect("room-1", "n2")
		declare(r.nodes[2])
		r.c.Net.Isolate(1)
		expect("room-1", "n3")
		r.c.Net.Heal()
		r.awaitWhole()
		for _, cancel := range []bool{false, true} {
			time.Sleep(10 * time.Second)
			_, err := r.c.Nodes[0].admin.Drain(r.ctx, "n3", cancel)
			r.ok(err)
			time.Sleep(time.Second)
			expect("room-1", "n2")
		}
		time.Sleep(10 * time.Second)
		expect("room-2", "n3")
	})
}
