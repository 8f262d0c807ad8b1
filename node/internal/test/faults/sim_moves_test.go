package faults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/api"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
)

// Numbered messages flow while an id moves. Each is handled once and in order, and Finish lies between the two holders.
func TestOrderlyMove(t *testing.T) {
	t.Parallel()
	for _, holder := range []string{"node", "guest"} {
		for _, how := range []string{"release", "takeover", "takeover here", "drain", "leave", "close", "close guest"} {
			if holder == "guest" || how != "close guest" {
				t.Run(holder+"/"+how, func(t *testing.T) {
					withPrograms(t, func(t *testing.T, r *programRig) { testOrderlyMove(t, r, holder, how) })
				})
			}
		}
	}
}

func testOrderlyMove(t *testing.T, r *programRig, holder, how string) {
	var from hold.IDs = r.node(1)
	if holder == "guest" {
		from = r.guest(1)
	}
	sender := r.hold(r.node(0), "sender", hold.Handler{Message: func(m client.Message) { m.Reply(nil) }})
	const messages = 60
	events := make(chan string, 2*messages)
	var first *hold.Held
	first = r.hold(from, "room", hold.Handler{
		Message: func(m client.Message) {
			time.Sleep(80 * time.Millisecond)
			if _, err := first.Request(m.Context(), client.ToClient("sender"), nil); err != nil {
				t.Errorf("a handler's own request: %v", err)
			}
			events <- "first " + string(m.Payload)
		},
		Finish: func(context.Context) {
			r.call(from, "sender", wire.OK)
			events <- "finish"
		},
	})
	take := r.node(2).HoldWhenFree
	var all sync.WaitGroup
	all.Go(func() {
		for i := range messages {
			ack := []wire.AckMode{wire.AckNone, wire.AckOwner, wire.AckClient}[i%3]
			_, _ = sender.SendAsync("room", []byte(strconv.Itoa(i)), ack, 0, func(result client.Result) {
				if result.Code != wire.Delivered {
					t.Errorf("message %d: %v", i, result.Err())
				}
			})
			time.Sleep(40 * time.Millisecond)
		}
	})
	time.Sleep(500 * time.Millisecond)
	var err error
	switch how {
	case "release":
		all.Go(func() { err = first.Release() })
	case "takeover":
		take = r.node(2).Hold
	case "takeover here":
		take = r.node(1).Hold
	case "drain":
		_, err = r.c.Nodes[0].admin.Drain(r.ctx, "n2", false)
	case "leave":
		all.Go(func() { err = r.node(1).Leave(r.ctx) })
	case "close":
		all.Go(r.nodes[1].stop)
	case "close guest":
		all.Go(r.guests[0].Close)
	}
	var refused error
	stays := holder == "guest" && (how == "drain" || how == "leave" || how == "close") // it only changes its node
	if !stays {
		_, refused = take(r.ctx, "room", hold.Handler{Message: func(m client.Message) { events <- "second " + string(m.Payload) }})
	}
	all.Wait()
	r.ok(errors.Join(err, refused))
	time.Sleep(4 * time.Second)
	var got, want []string
	for len(events) > 0 {
		got = append(got, <-events)
	}
	by := "first "
	for i := range messages {
		if i == slices.Index(got, "finish") {
			want, by = append(want, "finish"), "second "
		}
		want = append(want, by+strconv.Itoa(i))
	}
	if !slices.Equal(got, want) || stays != (by == "first ") {
		t.Errorf("the holders did %q", got)
	}
}

func TestNoHandlerAfterLost(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		for i, c := range []struct {
			holder hold.IDs
			fault  func()
		}{
			{r.node(1), func() {}}, // the handler outlasts the time to finish
			{r.guest(0), func() { r.net.Unplug(guestHost) }},
			{r.node(2), func() { r.net.Unplug(2) }},
		} {
			id := fmt.Sprint("room", i)
			var begun, ended atomic.Int32
			var former *hold.Held
			former = r.hold(c.holder, id, hold.Handler{
				Message: func(m client.Message) {
					begun.Add(1)
					<-m.Context().Done()
					<-former.Lost()
					ended.Add(1)
				},
				Finish: func(context.Context) { t.Errorf("%s: Finish was called", id) },
			})
			for range 20 {
				_, err := r.node(0).Send(r.ctx, id, nil)
				r.ok(err)
			}
			time.Sleep(100 * time.Millisecond)
			c.fault()
			began := time.Now()
			r.hold(r.node(0), id, hold.Handler{})
			if former.Context().Err() == nil || time.Since(began) > 7*time.Second {
				t.Errorf("%s: taken after %v; the former holder's context: %v", id, time.Since(began), former.Context().Err())
			}
			time.Sleep(time.Second)
			if begun.Load() != 1 || ended.Load() != 1 {
				t.Errorf("%s: %d handlers began and %d ended", id, begun.Load(), ended.Load())
			}
		}
	})
}

func TestHandlerReleasesItsID(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		other := r.hold(r.node(1), "other", hold.Handler{})
		var room *hold.Held
		room = r.hold(r.node(1), "room", hold.Handler{Message: func(m client.Message) {
			m.Reply(fmt.Append(nil, room.Release(), other.Release(), other.Context().Err()))
		}})
		began := time.Now()
		got := r.call(r.node(0), "room", wire.OK)
		<-room.Lost()
		time.Sleep(50 * time.Millisecond)
		r.call(r.node(0), "room", wire.Offline)
		if got != "<nil> <nil> context canceled" || time.Since(began) > time.Second {
			t.Errorf("%s after %v", got, time.Since(began))
		}
	})
}

// Finish runs alone, and a backlog leaves time for it.
func TestFinishAfterLongBacklog(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var running, saves atomic.Int32
		room := r.hold(r.node(1), "room", hold.Handler{
			Message: func(client.Message) {
				running.Add(1)
				defer running.Add(-1)
				time.Sleep(100 * time.Millisecond)
			},
			Stream: func(_ context.Context, c net.Conn) {
				running.Add(1)
				defer running.Add(-1)
				_, _ = io.Copy(c, c)
			},
			Finish:        func(context.Context) { saves.Add(1 - running.Load()) },
			FinishTimeout: time.Second,
		})
		stream, err := r.node(0).Dial(r.ctx, "room")
		r.ok(err)
		defer stream.Close()
		for range 30 {
			_, err := r.node(0).Send(r.ctx, "room", nil)
			r.ok(err)
		}
		if err := room.Release(); !errors.Is(err, context.DeadlineExceeded) || saves.Load() != 1 {
			t.Errorf("%d saves, %v", saves.Load(), err)
		}
	})
}

func TestRouteNamesTheGuest(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		r.hold(r.guest(1), "room", hold.Handler{})
		route, err := r.node(0).Parts().Route(r.ctx, api.RouteQuery{Client: wire.ClientID{ID: "room"}, Consistency: admin.Linearizable})
		machine, _ := os.Hostname()
		if !strings.Contains(route.Addr, fmt.Sprintf("host %s, process %d", machine, os.Getpid())) {
			t.Errorf("%q, %v", route.Addr, err)
		}
	})
}

// restartNode steps down first in all rounds but the second.
func (r *programRig) restartNode(turn int) {
	n := r.nodes[turn%3]
	if turn/3 != 1 {
		n.n.StepDown(r.ctx)
	}
	n.stop()
	r.awaitWhole()
}

// Three rolling deploys fail no call. The caller is a guest, which has to move as well.
func TestRollingDeploys(t *testing.T) {
	t.Parallel()
	for _, restarted := range []string{"nodes", "guests", "the guests' nodes"} {
		t.Run(restarted, func(t *testing.T) {
			withPrograms(t, func(t *testing.T, r *programRig) { testRollingDeploys(t, r, restarted) })
		})
	}
}

func testRollingDeploys(t *testing.T, r *programRig, restarted string) {
	rooms, caller := newCounters(), r.guest(0, 1, 2)
	declare := func(i int) {
		var instance hold.Instance = r.node(i)
		if restarted != "nodes" {
			instance = r.guest(0, 1, 2)
		}
		kind := rooms.kind(strconv.Itoa(i))
		kind.Rebalance = true
		r.ok(instance.Declare(r.ctx, kind))
	}
	for i := range 3 {
		declare(i)
	}
	defer r.load(caller, 12)()
	for turn := range 9 {
		time.Sleep(time.Second)
		if restarted == "guests" {
			r.guests[1+turn].Close()
		} else {
			r.restartNode(turn)
		}
		if time.Sleep(time.Second); restarted != "the guests' nodes" {
			declare(turn % 3)
		}
	}
	time.Sleep(2 * time.Second)
	if got := rooms.spread(); restarted != "the guests' nodes" && got != "map[0:4 1:4 2:4]" {
		t.Errorf("the instances have %s", got)
	}
}

// A guest without a kind holds its id again, and calls wait for that.
func TestGuestHoldsAgain(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		g := r.guest(0, 1, 2)
		var count atomic.Int32
		handler := hold.Handler{Message: func(m client.Message) {
			time.Sleep(20 * time.Millisecond)
			m.Reply(fmt.Append(nil, count.Add(1)))
		}}
		room := r.hold(g, "room-0", handler)
		go func() {
			for room != nil {
				<-room.Lost()
				room, _ = g.HoldWhenFree(r.ctx, "room-0", handler)
			}
		}()
		defer r.load(r.guest(0, 1, 2), 1)()
		for turn := range 3 {
			time.Sleep(time.Second)
			r.restartNode(turn)
		}
	})
}
