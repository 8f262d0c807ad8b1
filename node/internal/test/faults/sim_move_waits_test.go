package faults

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node/client"
	"imroute/node/hold"
)

func TestStreamReleasesItsID(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var returned, savedLast atomic.Bool
		var room *hold.Held
		room = r.hold(r.node(1), "room", hold.Handler{
			Stream: func(context.Context, net.Conn) { returned.Store(room.Release() == nil) },
			Finish: func(context.Context) { savedLast.Store(returned.Load()) },
		})
		stream, err := r.node(1).Dial(r.ctx, "room")
		r.ok(err)
		defer stream.Close()
		if <-room.Lost(); !savedLast.Load() {
			t.Error("Finish did not follow the stream's handler")
		}
	})
}

// Each handler waits for something that cannot happen before its own id has moved.
func TestWaitingHandlersStillSave(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		g := r.guest(1)
		saved := map[string]*atomic.Bool{}
		for id, call := range map[string]func(context.Context){
			"ping":   func(ctx context.Context) { _, _ = g.Send(ctx, "pong", nil) },
			"pong":   func(ctx context.Context) { _, _ = g.Send(ctx, "ping", nil) },
			"parent": func(context.Context) { _, _ = g.Hold(r.ctx, "child", hold.Handler{}) },
		} {
			saved[id] = new(atomic.Bool)
			r.hold(g, id, hold.Handler{
				Message: func(m client.Message) {
					time.Sleep(time.Second)
					call(m.Context())
				},
				Finish: func(context.Context) { saved[id].Store(true) },
			})
		}
		for id := range saved {
			_, err := r.node(0).Send(r.ctx, id, nil)
			r.ok(err)
		}
		g.Close()
		for id, done := range saved {
			if !done.Load() {
				t.Errorf("%s has not saved its state", id)
			}
		}
	})
}

func TestGuestCloseAwaitsHandlers(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		g := r.guest(1)
		var cleanedUp atomic.Bool
		r.hold(g, "room", hold.Handler{Message: func(m client.Message) {
			<-m.Context().Done()
			time.Sleep(time.Second)
			cleanedUp.Store(true)
		}})
		_, err := r.node(0).Send(r.ctx, "room", nil)
		r.ok(err)
		if g.Close(); !cleanedUp.Load() {
			t.Error("Close returned before the handler")
		}
	})
}
