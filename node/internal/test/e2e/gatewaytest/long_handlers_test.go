package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
)

// runLog has the runs of a handler whose messages say how long they take, such as "3m".
type runLog struct {
	site *site

	mu   sync.Mutex
	runs []string // such as "old begins 3m" and "old ends 3m"
}

func (l *runLog) note(instance, what string, payload []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.runs = append(l.runs, fmt.Sprintf("%s %s %s", instance, what, payload))
}

func (l *runLog) work(ctx context.Context, instance string, payload []byte) error {
	takes, err := time.ParseDuration(string(payload))
	if err != nil {
		return err
	}
	l.note(instance, "begins", payload)
	select {
	case <-time.After(takes):
		l.note(instance, "ends", payload)
		return nil
	case <-ctx.Done():
		l.note(instance, "is cut in", payload)
		return context.Cause(ctx)
	}
}

func (l *runLog) handler(instance string) node.Handler {
	return node.Handler{Sync: &node.Sync{}, Message: func(m node.Message) {
		err := l.work(m.Context(), instance, m.Payload)
		if _, isRequest := m.Deadline(); err != nil {
			m.Refuse(err)
		} else if isRequest {
			m.Reply([]byte(instance))
		}
	}}
}

func (l *runLog) declare(in hold.Instance, instance string, rebalance bool) {
	l.site.T.Helper()
	l.site.Must(in.Declare(l.site.Ctx, node.Kind{
		Pattern: "order-*", Sync: &node.Sync{}, Rebalance: rebalance,
		Open: func(context.Context, *node.Held) (node.Handler, error) { return l.handler(instance), nil },
	}))
}

// await returns the runs once there are at least so many.
func (l *runLog) await(count int) []string {
	l.site.T.Helper()
	for ; ; time.Sleep(10 * time.Millisecond) {
		l.mu.Lock()
		runs := slices.Clone(l.runs)
		l.mu.Unlock()
		if len(runs) >= count {
			return runs
		}
		if l.site.Ctx.Err() != nil {
			l.site.T.Fatalf("the handlers have only %q", runs)
		}
	}
}

// wants also gives a further run the time to begin.
func (l *runLog) wants(want ...string) {
	l.site.T.Helper()
	l.await(len(want))
	time.Sleep(5 * time.Second)
	if got := l.await(0); !slices.Equal(got, want) {
		l.site.T.Errorf("the handlers have\n%q, want\n%q", got, want)
	}
}

// withLeaving runs a test for a program in the second node, and for one in a guest of it.
func withLeaving(t *testing.T, test func(*site, *runLog, hold.Instance)) {
	for _, place := range []string{"node", "guest"} {
		t.Run(place, func(t *testing.T) {
			withSite(t, func(_ *testing.T, s *site) {
				var leaving hold.Instance = s.nodes[1]
				if place == "guest" {
					leaving = s.guestAt(s.nodes[1])
				}
				test(s, &runLog{site: s}, leaving)
			})
		})
	}
}

// stop stops an instance, and checks how long that has taken.
func (s *site) stop(in hold.Instance, limit, atMost time.Duration) {
	s.T.Helper()
	if n, isNode := in.(*node.Node); isNode {
		s.Remove(n)
	}
	began := time.Now()
	if s.Must(stopWithin(in, limit)); time.Since(began) > atMost {
		s.T.Errorf("Stop took %v, want at most %v", time.Since(began), atMost)
	}
}

func (s *site) drain(name string, within time.Duration) {
	s.T.Helper()
	_, err := s.Admin.DrainWithin(s.Ctx, name, within)
	s.Must(err)
}

func TestStopLetsAJobFinishAndStartsNoOther(t *testing.T) {
	withLeaving(t, func(s *site, log *runLog, old hold.Instance) {
		log.declare(old, "old", false)
		s.store(s.nodes[0], "order-1", "3m", "20s")
		log.await(1)
		log.declare(s.nodes[2], "new", false)
		s.stop(old, 10*time.Minute, 3*time.Minute+5*time.Second)
		log.wants("old begins 3m", "old ends 3m", "new begins 20s", "new ends 20s")
	})
}

func TestStopLeavesTheLiveMessageAfterAJobToTheNextHolder(t *testing.T) {
	withLeaving(t, func(s *site, log *runLog, old hold.Instance) {
		log.declare(old, "old", false)
		s.store(s.nodes[0], "order-1", "30s", "20s")
		log.await(1)
		s.Must(errorOf(s.nodes[0].Send(s.Ctx, "order-1", []byte("1s"))))
		log.declare(s.nodes[2], "new", false)
		s.stop(old, 2*time.Minute, time.Minute)
		log.wants("old begins 30s", "old ends 30s", "new begins 20s", "new ends 20s", "new begins 1s", "new ends 1s")
	})
}

func TestStopLetsLongRequestsFinish(t *testing.T) {
	withLeaving(t, func(s *site, log *runLog, old hold.Instance) {
		handler := log.handler("old")
		handler.Conn, handler.Finish = io.NopCloser(nil), func(context.Context) { log.note("old", "saves", nil) }
		s.hold(old, "agent", handler)
		var callers sync.WaitGroup
		for _, takes := range []string{"30s", "20s"} {
			callers.Go(func() {
				reply, err := s.nodes[0].Request(s.Ctx, client.ToClient("agent"), []byte(takes), client.WithTimeout(time.Minute))
				if string(reply.Payload) != "old" {
					s.T.Errorf("the request of %s gets %q, %v", takes, reply.Payload, err)
				}
			})
			log.await(1)
		}
		s.stop(old, 3*time.Minute, 55*time.Second)
		callers.Wait()
		log.wants("old begins 30s", "old ends 30s", "old begins 20s", "old ends 20s", "old saves ")
	})
}

func TestStopLetsAServiceFinish(t *testing.T) {
	withLeaving(t, func(s *site, log *runLog, old hold.Instance) {
		_, err := s.hold(old, "agent", node.Handler{}).Serve(s.Ctx, "model", func(ctx context.Context, r client.Request) ([]byte, error) {
			return nil, log.work(ctx, "old", r.Payload)
		})
		s.Must(err)
		answered := make(chan error, 1)
		go func() {
			answered <- errorOf(s.nodes[0].Request(s.Ctx, client.ToService("model"), []byte("30s"), client.WithTimeout(time.Minute)))
		}()
		log.await(1)
		s.stop(old, 2*time.Minute, 35*time.Second)
		s.Must(<-answered)
	})
}

func TestStopEndsInTimeIfAHandlerDoesNot(t *testing.T) {
	withLeaving(t, func(s *site, log *runLog, old hold.Instance) {
		held := s.hold(old, "agent", log.handler("old"))
		s.store(s.nodes[0], "agent", "1h")
		log.await(1)
		var stopping sync.WaitGroup
		stopping.Go(func() { s.stop(old, time.Minute, 50*time.Second) })
		if lost := timesOfLoss([]*node.Held{held})[0]; lost < 38*time.Second {
			s.T.Errorf("the id is lost after %v of a drain of 40 s", lost)
		}
		stopping.Wait()
		log.wants("old begins 1h", "old is cut in 1h")
	})
}

// The id always has a running handler, and requests wait between its jobs.
func TestBusyIDWithShortHandlersMovesPromptly(t *testing.T) {
	withLeaving(t, func(s *site, log *runLog, old hold.Instance) {
		log.declare(old, "old", false)
		ctx, cancel := context.WithCancel(s.Ctx)
		var callers sync.WaitGroup
		for range 3 {
			callers.Go(func() {
				for ctx.Err() == nil {
					_, stored := s.nodes[0].Send(s.Ctx, "order-1", []byte("30ms"), client.Keep(), storeTimeout)
					_, asked := s.nodes[0].Request(s.Ctx, client.ToClient("order-1"), []byte("20ms"), storeTimeout)
					if err := errors.Join(stored, asked); err != nil {
						s.T.Error(err)
					}
				}
			})
		}
		log.await(20)
		log.declare(s.nodes[2], "new", false)
		s.stop(old, 10*time.Minute, 4*time.Second)
		cancel()
		callers.Wait()
	})
}

func TestCancelledDrainLetsTheJobsGoOn(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		log := &runLog{site: s}
		handler := log.handler("old")
		handler.Stream = echoStream
		held := s.hold(s.nodes[1], "agent", handler)
		s.dial(s.nodes[0], "agent") // keeps the id after its first job
		s.store(s.nodes[0], "agent", "20s", "10s")
		log.await(1)
		s.drain("n2", 5*time.Minute)
		log.wants("old begins 20s", "old ends 20s")
		_, err := s.Admin.Drain(s.Ctx, "n2", true)
		s.Must(err)
		log.wants("old begins 20s", "old ends 20s", "old begins 10s", "old ends 10s")
		s.Must(context.Cause(held.Context()))
	})
}

// The job outlasts the node, because the guest takes the id along.
func TestJobsGoOnWhileTheirGuestChangesItsNode(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const ids = 200
		log, g := &runLog{site: s}, s.guestAt(s.nodes[1])
		for i := range ids {
			handler := log.handler("guest")
			if i%2 == 0 {
				handler.Conn = io.NopCloser(nil)
			}
			s.hold(g, fmt.Sprint("agent-", i), handler)
			s.store(s.nodes[0], fmt.Sprint("agent-", i), "2m")
		}
		log.await(ids)
		s.stop(s.nodes[1], 30*time.Second, 15*time.Second)
		log.wants(slices.Concat(slices.Repeat([]string{"guest begins 2m"}, ids), slices.Repeat([]string{"guest ends 2m"}, ids))...)
	})
}

func TestDrainWaitsForAGuestThatFindsNoOtherNode(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &runLog{site: s}
		held := s.hold(s.guestAt(s.nodes[1]), "agent", log.handler("guest"))
		s.store(s.nodes[1], "agent", "1m", "1s")
		log.await(1)
		for _, name := range []string{"n1", "n3", "n2"} {
			s.drain(name, 5*time.Minute)
		}
		log.wants("guest begins 1m", "guest ends 1m")
		if why := context.Cause(held.Context()); !errors.Is(why, node.ErrDrained) {
			t.Errorf("the id has ended with %v", why)
		}
	})
}

func TestRebalanceLetsJobsFinish(t *testing.T) {
	withLeaving(t, func(s *site, log *runLog, old hold.Instance) {
		log.declare(old, "old", false)
		s.store(s.nodes[0], "order-1", "3m", "10s")
		s.store(s.nodes[0], "order-2", "3m", "10s")
		log.await(2)
		log.declare(s.nodes[2], "new", true)
		got := slices.Sorted(slices.Values(log.await(8)))
		want := []string{
			"new begins 10s", "new ends 10s", "old begins 10s", "old begins 3m", "old begins 3m", "old ends 10s", "old ends 3m", "old ends 3m",
		}
		if !slices.Equal(got, want) {
			s.T.Errorf("the handlers have\n%q, want\n%q", got, want)
		}
	})
}

func TestDrainWaitsForAFencedSlotThatIsWorking(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		busy, idle := s.holdSlot(s.nodes[1], "busy", nil, nil), s.holdSlot(s.nodes[1], "idle", nil, nil)
		busy.workFor(3 * time.Minute)
		idle.workFor(0)
		silent := s.holdSlot(s.nodes[1], "silent", nil, nil)
		began := time.Now()
		var stopping sync.WaitGroup
		stopping.Go(func() { s.stop(s.nodes[1], 10*time.Minute, 3*time.Minute+5*time.Second) })
		for _, next := range []struct {
			slot  *fencedSlot
			after time.Duration
		}{{idle, 0}, {silent, time.Second}, {busy, 3 * time.Minute}} {
			why := <-next.slot.sealed
			if took := time.Since(began); why != wire.Draining || took < next.after || took > next.after+time.Second/2 {
				t.Errorf("a slot is sealed with %v after %v, want %v", why, took, next.after)
			}
		}
		stopping.Wait()
	})
}

// The socket is opened after the id's turn, so it outlasts a pause of new streams.
func TestPauseOfStreamsEndsBesideALateSocket(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hold(s.nodes[1], "room", node.Handler{Stream: echoStream})
		first := s.dial(s.nodes[0], "room")
		s.drain("n2", 5*time.Minute)
		time.Sleep(time.Second)
		s.dial(s.nodes[0], "room")
		s.Must(first.Close())
		time.Sleep(time.Second)
		for i, want := range []struct{ timeout, waits time.Duration }{{4 * time.Second, 2 * time.Second}, {time.Minute, 7 * time.Second}, {time.Minute, 0}} {
			ctx, cancel := context.WithTimeout(s.Ctx, want.timeout)
			began := time.Now()
			_, err := s.nodes[0].Dial(ctx, "room")
			if cancel(); err != nil || (time.Since(began)-want.waits).Abs() > time.Second/2 {
				t.Errorf("caller %d has waited %v, want %v: %v", i, time.Since(began), want.waits, err)
			}
		}
	})
}
