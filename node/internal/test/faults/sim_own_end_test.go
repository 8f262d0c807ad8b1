package faults

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
)

// A handler that waits for the end of its own id is still running then, so there is no Finish.
func TestHandlerWaitsForItsOwnEnd(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"guest", "node", "lost", "go guest", "go node"} {
		t.Run(how, func(t *testing.T) {
			withPrograms(t, func(t *testing.T, r *programRig) { testOwnEnd(t, r, how) })
		})
	}
}

func testOwnEnd(t *testing.T, r *programRig, how string) {
	var room *hold.Held
	var from hold.IDs = r.node(1)
	end := r.nodes[1].stop
	switch how {
	case "guest", "go guest":
		g := r.guest(1)
		from, end = g, g.Close
	case "lost":
		end = func() {
			_ = room.Release()
			<-room.Lost()
		}
	}
	waits := how != "go guest" && how != "go node"
	var finished atomic.Bool
	took := make(chan time.Duration, 1)
	room = r.hold(from, "room", hold.Handler{
		Message: func(m client.Message) {
			m.Reply(nil)
			time.Sleep(time.Second)
			start := time.Now()
			timed := func() {
				end()
				took <- time.Since(start)
			}
			if waits {
				timed()
			} else {
				go timed()
			}
		},
		Finish: func(context.Context) { finished.Store(true) },
	})
	r.call(r.node(0), "room", wire.OK)
	time.Sleep(time.Minute)
	if len(took) == 0 {
		t.Fatal("the call has not returned")
	}
	d := <-took
	if finished.Load() == waits || how == "lost" && d < 5*time.Second {
		t.Errorf("after %v, Finish was called: %v", d, finished.Load())
	}
}
