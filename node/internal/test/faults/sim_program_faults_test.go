package faults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/transport/handover"
)

// simpleKind opens each room at once, with the same handler.
func simpleKind(h hold.Handler) hold.Kind {
	return hold.Kind{Pattern: "room-*", Open: func(context.Context, *hold.Held) (hold.Handler, error) { return h, nil }}
}

func replyAtOnce(m client.Message) { m.Reply(nil) }

func atOnce(n int, f func(i int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { f(i) })
	}
	all.Wait()
}

func TestPanicCostsItsID(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var poisoned, saved, opened atomic.Int32
		g := r.guest(1)
		r.ok(g.Declare(r.ctx, hold.Kind{Pattern: "room-*", Open: func(context.Context, *hold.Held) (hold.Handler, error) {
			opened.Add(1)
			return hold.Handler{
				Message: func(m client.Message) {
					switch string(m.Payload) {
					case "panic":
						time.Sleep(time.Second)
						poisoned.Add(1)
						panic("a bug")
					case "exit":
						runtime.Goexit()
					}
					m.Reply(nil)
				},
				Stream: func(context.Context, net.Conn) { panic("a bug") },
				Finish: func(context.Context) { saved.Add(1) },
			}, nil
		}}))
		n, room := r.node(0), client.ToClient("room-1")
		atOnce(2, func(i int) {
			if i == 1 { // it waits behind the poison
				time.Sleep(500 * time.Millisecond)
				r.call(n, "room-1", wire.Unavailable)
			} else if _, err := n.Request(r.ctx, room, []byte("panic")); !isFault(err, client.FaultInternal) {
				t.Errorf("a request: %v", err)
			}
		})
		if res, _ := n.Send(r.ctx, "room-1", []byte("panic"), client.WithAck(wire.AckClient), client.WithTimeout(30*time.Second)); res.Code != wire.Unknown {
			t.Errorf("a message: %+v", res)
		}
		if _, err := n.Request(r.ctx, room, []byte("exit")); !isFault(err, client.FaultInternal) {
			t.Errorf("a handler that exits: %v", err)
		}
		time.Sleep(time.Second)
		if stream, err := n.Dial(r.ctx, "room-1"); err == nil {
			if _, err := io.ReadAll(stream); err == nil {
				t.Error("the stream ended in order")
			}
			_ = stream.Close()
		}
		time.Sleep(time.Second)
		r.call(n, "room-1", wire.OK)
		if stats := g.Kinds()["room-*"]; poisoned.Load() != 2 || saved.Load() != 0 || opened.Load() != 5 || stats.Panics != 4 || stats.Starts != 5 {
			t.Errorf("%d poison messages, %d saves, %d starts: %+v", poisoned.Load(), saved.Load(), opened.Load(), stats)
		}
		if err := r.hold(n, "one", hold.Handler{Finish: func(context.Context) { panic("a bug") }}).Release(); err == nil {
			t.Error("Release does not report the panic in Finish")
		}
	})
}

func isFault(err error, code uint32) bool {
	fault, ok := errors.AsType[*client.Fault](err)
	return ok && fault.Code == code
}

func TestFailingInstanceIsAvoided(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var finished, failed atomic.Int32
		healthy := hold.Kind{Pattern: "room-*", Open: func(_ context.Context, h *hold.Held) (hold.Handler, error) {
			if h.ID().ID == "room-damaged" {
				return hold.Handler{}, errors.New("its state is damaged")
			}
			return hold.Handler{Message: replyAtOnce, Finish: func(context.Context) { finished.Add(1) }}, nil
		}}
		r.ok(r.node(0).Declare(r.ctx, healthy))
		r.ok(r.node(1).Declare(r.ctx, healthy))
		atOnce(3, func(i int) { r.call(r.node(i), "room-damaged", wire.Unavailable) })
		callAll := func(from, to int) {
			for room := from; room < to; room++ {
				atOnce(2, func(i int) { r.call(r.node(i), fmt.Sprint("room-", room), wire.OK) })
			}
		}
		callAll(0, 20)
		a, b := r.node(0).Kinds()["room-*"].IDs, r.node(1).Kinds()["room-*"].IDs
		if a+b != 20 || min(a, b) < 5 {
			t.Errorf("after an id that opens nowhere, the instances have %d and %d", a, b)
		}
		r.ok(r.guest(2).Declare(r.ctx, hold.Kind{Pattern: "room-*", Rebalance: true, Open: func(context.Context, *hold.Held) (hold.Handler, error) {
			failed.Add(1)
			return hold.Handler{}, errors.New("no database")
		}}))
		time.Sleep(2 * time.Second)
		callAll(0, 60)
		if finished.Load() != 1 || failed.Load() > 10 {
			t.Errorf("%d ids were released for the failing instance, and it was asked %d times", finished.Load(), failed.Load())
		}
	})
}

func TestSeveralFailingInstancesTakeNotAllTries(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		r.ok(r.node(0).Declare(r.ctx, simpleKind(hold.Handler{Message: replyAtOnce})))
		r.call(r.node(0), "room-0", wire.OK)
		for range 4 {
			r.ok(r.guest(1).Declare(r.ctx, hold.Kind{Pattern: "room-*", Open: func(context.Context, *hold.Held) (hold.Handler, error) {
				return hold.Handler{}, errors.New("no database")
			}}))
		}
		for room := 1; room < 5; room++ {
			r.call(r.node(0), fmt.Sprint("room-", room), wire.OK)
		}
	})
}

func TestHangingInstanceIsAvoided(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		r.ok(r.node(0).Declare(r.ctx, simpleKind(hold.Handler{Message: replyAtOnce})))
		atOnce(40, func(i int) { r.call(r.node(0), fmt.Sprint("room-old-", i), wire.OK) })
		var hung atomic.Int32
		r.ok(r.node(1).Declare(r.ctx, hold.Kind{Pattern: "room-*", Open: func(ctx context.Context, _ *hold.Held) (hold.Handler, error) {
			hung.Add(1)
			<-ctx.Done()
			return hold.Handler{}, ctx.Err()
		}}))
		atOnce(20, func(i int) {
			time.Sleep(time.Duration(i) * 900 * time.Millisecond)
			_, err := r.node(0).Request(r.ctx, client.ToClient(fmt.Sprint("room-", i)), nil, client.WithTimeout(time.Minute))
			r.ok(err)
		})
		if hung.Load() == 0 || hung.Load() > 4 {
			t.Errorf("the instance has got %d of 20 ids", hung.Load())
		}
	})
}

func TestOpeningIsLimited(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var opening atomic.Int32
		r.ok(r.node(1).Declare(r.ctx, hold.Kind{Pattern: "room-*", MaxOpening: 3, Open: func(context.Context, *hold.Held) (hold.Handler, error) {
			defer opening.Add(-1)
			if n := opening.Add(1); n > 3 {
				t.Errorf("%d ids open at once", n)
			}
			time.Sleep(300 * time.Millisecond)
			return hold.Handler{Message: replyAtOnce}, nil
		}}))
		atOnce(24, func(i int) { r.call(r.node(0), fmt.Sprint("room-", i), wire.OK) })
	})
}

func TestStuckHandlerIsNamed(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		named := func() bool {
			status, err := r.c.Nodes[0].admin.ClusterStatus(r.ctx)
			r.ok(err)
			return strings.Contains(strings.Join(status.Hints, "\n"), "stuck-room")
		}
		_, release := r.holdBusy(r.guest(1), "stuck-room", hold.Handler{})
		if time.Sleep(20 * time.Second); named() {
			t.Error("it is named too early")
		}
		if time.Sleep(25 * time.Second); !named() {
			t.Error("it is not named")
		}
		release()
		if time.Sleep(25 * time.Second); named() {
			t.Error("it is still named")
		}
	})
}

func TestExpiredRequestsAreNotBegun(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var requests, messages atomic.Int32
		r.ok(r.node(1).Declare(r.ctx, simpleKind(hold.Handler{Message: func(m client.Message) {
			if deadline, ok := m.Deadline(); !ok {
				messages.Add(1)
			} else if requests.Add(1); time.Until(deadline) > handover.CallTimeout || m.Context().Err() != nil {
				t.Errorf("a request has %v left, and its context says %v", time.Until(deadline), m.Context().Err())
			}
			time.Sleep(100 * time.Millisecond)
			m.Reply(nil)
		}})))
		n := r.node(0)
		r.call(n, "room-1", wire.OK)
		atOnce(200, func(i int) {
			ctx, cancel := context.WithTimeout(r.ctx, time.Second)
			defer cancel()
			switch i % 20 {
			case 0:
				_, err := n.Send(r.ctx, "room-1", nil, client.WithTimeout(time.Second))
				r.ok(err)
			case 1, 2, 3, 4, 5:
				_, _ = n.Request(ctx, client.ToClient("room-1"), nil)
			default:
				_, _ = n.Request(r.ctx, client.ToClient("room-1"), nil, client.WithTimeout(time.Second))
			}
		})
		r.call(n, "room-1", wire.OK)
		if requests.Load() > 20 || messages.Load() != 10 {
			t.Errorf("%d requests and %d of 10 messages were handled", requests.Load(), messages.Load())
		}
	})
}

func TestSlowIDHoldsUpNoOther(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		n := r.node(0)
		r.ok(n.Declare(r.ctx, hold.Kind{Pattern: "room-*", Open: func(_ context.Context, h *hold.Held) (hold.Handler, error) {
			if h.ID().ID == "room-slow" {
				time.Sleep(4 * time.Second)
			}
			return hold.Handler{Message: replyAtOnce}, nil
		}}))
		payload := make([]byte, 500_000)
		atOnce(40, func(i int) {
			if i > 0 {
				_, _ = n.Request(r.ctx, client.ToClient("room-slow"), payload)
				return
			}
			time.Sleep(time.Second)
			_, err := n.Request(r.ctx, client.ToClient("room-quick"), payload, client.WithTimeout(time.Second))
			r.ok(err)
		})
	})
}

func TestCallsToManyIDsWaitForRoom(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		r.ok(r.node(0).Declare(r.ctx, hold.Kind{Pattern: "room-*", Open: func(context.Context, *hold.Held) (hold.Handler, error) {
			time.Sleep(time.Second)
			return hold.Handler{Message: func(client.Message) {}}, nil
		}}))
		payload := make([]byte, 1_000_000)
		atOnce(80, func(i int) { // more than the node takes
			_, err := r.node(0).Send(r.ctx, fmt.Sprint("room-", i), payload, client.WithTimeout(30*time.Second))
			r.ok(err)
		})
	})
}

func TestStreamsHoldUpNoStart(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		r.ok(r.guest(1).Declare(r.ctx, simpleKind(hold.Handler{Message: replyAtOnce, Stream: func(ctx context.Context, _ net.Conn) { <-ctx.Done() }})))
		for {
			stream, err := r.node(0).Dial(r.ctx, "room-1")
			if err != nil {
				break
			}
			defer stream.Close()
		}
		r.call(r.node(0), "room-2", wire.OK)
	})
}

func TestGoexitEndsOnlyItsStream(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var saved atomic.Bool
		held := r.hold(r.node(1), "room", hold.Handler{
			Stream: func(context.Context, net.Conn) { runtime.Goexit() },
			Finish: func(context.Context) { saved.Store(true) },
		})
		stream, err := r.node(0).Dial(r.ctx, "room")
		r.ok(err)
		defer stream.Close()
		time.Sleep(2 * time.Second)
		r.ok(held.Context().Err())
		if r.ok(held.Release()); !saved.Load() {
			t.Error("Finish was not called")
		}
	})
}

func TestRequestEndsWithItsContext(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		r.ok(r.node(0).Declare(r.ctx, hold.Kind{Pattern: "room-*", Open: func(context.Context, *hold.Held) (hold.Handler, error) {
			time.Sleep(4 * time.Second)
			return hold.Handler{}, nil
		}}))
		atOnce(200, func(i int) {
			time.Sleep(time.Duration(i) * 1100 * time.Microsecond) // meets each phase of the node's timers
			ctx, cancel := context.WithTimeout(r.ctx, 2*time.Second)
			defer cancel()
			if _, err := r.node(0).Request(ctx, client.ToClient(fmt.Sprint("room-", i)), nil); !errors.Is(err, context.DeadlineExceeded) {
				t.Error(err)
			}
		})
	})
}

func TestLoginLastsAsLongAsItsCallers(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		patient, hasty := r.guest(1), r.guest(1)
		r.c.Net.Isolate(0)
		r.c.Net.Isolate(1) // no node has a quorum
		time.Sleep(10 * time.Second)

		ctx, cancel := context.WithTimeout(r.ctx, 100*time.Millisecond)
		defer cancel()
		began := time.Now()
		atOnce(2, func(i int) {
			if i == 0 {
				time.Sleep(50 * time.Millisecond)
				hasty.Close()
			} else if _, err := hasty.Send(ctx, "nobody", nil); !errors.Is(err, context.DeadlineExceeded) {
				t.Error(err)
			}
		})
		if took := time.Since(began); took > time.Second {
			t.Errorf("Close took %v beside a call of 100 ms", took)
		}

		time.AfterFunc(8*time.Second, r.c.Net.Heal)
		ctx, cancel = context.WithTimeout(r.ctx, time.Minute)
		defer cancel()
		if res, err := patient.Send(ctx, "nobody", nil); res.Code != wire.Offline {
			t.Errorf("a call with a minute: %v", err)
		}
		r.awaitWhole()
	})
}

func TestCallsEndInTime(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		t.Log("a request whose holder dies")
		r.hold(r.node(1), "silent", hold.Handler{Message: func(client.Message) {}})
		time.AfterFunc(time.Second, func() { r.c.Net.Isolate(1) })
		began := time.Now()
		_, err := r.node(0).Request(r.ctx, client.ToClient("silent"), nil, client.WithTimeout(time.Minute))
		if took := time.Since(began); wire.ErrorOf(err, wire.OK).Code != wire.Unknown || took > 15*time.Second {
			t.Errorf("%v after %v", err, took)
		}

		t.Log("a call at an instance that is cut off")
		atOnce(3, func(int) {
			began := time.Now()
			_, err := r.node(1).Send(r.ctx, "anybody", nil, client.WithTimeout(time.Second))
			if took := time.Since(began); wire.ErrorOf(err, wire.OK).Code != wire.Unavailable || took > time.Second {
				t.Errorf("%v after %v", err, took)
			}
		})
		r.c.Net.Heal()
		r.awaitWhole()
	})
}

// The holder's node takes a message and cannot say so.
func TestAtMostOnce(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var mu sync.Mutex
		handled := map[string]int{}
		kind := simpleKind(hold.Handler{Message: func(m client.Message) {
			mu.Lock()
			defer mu.Unlock()
			handled[string(m.Payload)]++
			m.Reply(nil)
		}})
		r.ok(r.node(1).Declare(r.ctx, kind))
		r.call(r.node(0), "room-1", wire.OK)
		r.ok(r.node(2).Declare(r.ctx, kind))
		r.c.Net.Mute(1)
		var codes [2]wire.Code
		atOnce(2, func(i int) {
			opts := []client.SendOption{client.WithTimeout(30 * time.Second), client.AtMostOnce()}[:i+1]
			res, _ := r.node(0).Send(r.ctx, "room-1", []byte([]string{"repeated", "once"}[i]), opts...)
			codes[i] = res.Code
		})
		time.Sleep(time.Second)
		mu.Lock()
		if codes != [2]wire.Code{wire.Delivered, wire.Unknown} || handled["repeated"] != 2 || handled["once"] != 1 {
			t.Errorf("results %v, handled %v", codes, handled)
		}
		mu.Unlock()
		r.c.Net.Heal()
		r.awaitWhole()
	})
}

func TestStopUsesItsTime(t *testing.T) {
	testStopUsesItsTime(t, 101, func(ctx context.Context, r *programRig) { // a drain tells the first of so many ids at once
		r.node(1).StepDown(ctx)
	})
}

func TestLeaveUsesItsTime(t *testing.T) {
	testStopUsesItsTime(t, 25, func(ctx context.Context, r *programRig) { r.ok(r.node(1).Leave(ctx)) })
}

// testStopUsesItsTime stops a node whose ids need 24 s to save. One of them never does.
func testStopUsesItsTime(t *testing.T, ids int, stop func(context.Context, *programRig)) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		database := make(chan struct{}, 1)
		var saved atomic.Int32
		n := r.node(1)
		r.ok(n.Declare(r.ctx, hold.Kind{Pattern: "room-*", Open: func(_ context.Context, h *hold.Held) (hold.Handler, error) {
			return hold.Handler{Message: replyAtOnce, FinishTimeout: 40 * time.Second, Finish: func(ctx context.Context) {
				if h.ID().ID == "room-0" {
					<-ctx.Done()
					return
				}
				database <- struct{}{}
				defer func() { <-database }()
				if time.Sleep(24 * time.Second / time.Duration(ids-1)); ctx.Err() == nil {
					saved.Add(1)
				}
			}}, nil
		}}))
		atOnce(ids, func(i int) { r.call(r.node(0), fmt.Sprint("room-", i), wire.OK) })
		ctx, cancel := context.WithTimeout(r.ctx, 2*time.Minute)
		defer cancel()
		stop(ctx, r)
		if left := n.Unfinished(); int(saved.Load()) != ids-1 || !slices.Equal(left, []string{"room-0"}) {
			t.Errorf("%d of %d ids are saved, and these are unfinished: %v", saved.Load(), ids, left)
		}
		r.nodes[1].stop()
	})
}

func TestMetricsOfKinds(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		n := r.node(1)
		r.ok(n.Declare(r.ctx, hold.Kind{Pattern: "room-*", Open: func(_ context.Context, h *hold.Held) (hold.Handler, error) {
			if strings.HasPrefix(h.ID().ID, "room-damaged") {
				return hold.Handler{}, errors.New("its state is damaged")
			}
			return hold.Handler{Message: func(m client.Message) {
				if string(m.Payload) == "panic" {
					panic("a bug")
				}
				time.Sleep(2 * time.Second)
			}}, nil
		}}))
		atOnce(4, func(i int) { r.call(n, fmt.Sprint("room-damaged-", i), wire.Unavailable) })
		atOnce(2, func(i int) { _, _ = n.Request(r.ctx, client.ToClient(fmt.Sprint("room-", i)), []byte("panic")) })
		atOnce(11, func(int) { _, _ = n.Send(r.ctx, "room-slow", nil) })
		time.Sleep(7 * time.Second) // the fourth is in its handler

		registry := prometheus.NewRegistry()
		r.ok(registry.Register(n.Metrics()))
		families, err := registry.Gather()
		r.ok(err)
		got := map[string]float64{}
		for _, family := range families {
			if name, ok := strings.CutPrefix(family.GetName(), "imroute_kind_"); ok {
				m := family.GetMetric()[0]
				got[name] = math.Round(m.GetGauge().GetValue() + m.GetCounter().GetValue())
			}
		}
		want := map[string]float64{
			"ids": 1, "panics_total": 2, "starts_total": 3, "failed_starts_total": 4,
			"messages_total": 5, "handler_seconds_total": 6, "waiting_messages": 7, "instances": 1, "open_ids": 1,
		}
		if !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		time.Sleep(16 * time.Second) // for the backlog
	})
}

// The same service runs under the faults of real processes: see programFaults.
func TestIncrementsUnderFaults(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		counters := newIncrements()
		r.ok(r.node(1).Declare(r.ctx, counters.kind()))
		r.ok(r.guest(2).Declare(r.ctx, counters.kind()))
		ctx, stop := context.WithCancel(r.ctx)
		var callers sync.WaitGroup
		callers.Go(func() { counters.increment(ctx, r.node(0), "a") })
		callers.Go(func() { counters.trouble(ctx, r.node(0)) })
		time.Sleep(time.Second)
		r.ok(r.node(2).Declare(r.ctx, counters.brokenKind()))
		time.Sleep(3 * time.Second)
		wrong := counters.violations(false)
		r.c.Net.Mute(1)
		time.Sleep(12 * time.Second)
		r.c.Net.Heal()
		stop()
		callers.Wait()
		if wrong = append(wrong, counters.violations(true)...); len(wrong) > 0 {
			t.Error(wrong)
		}
		r.awaitWhole()
	})
}
