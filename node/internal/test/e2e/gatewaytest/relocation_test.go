package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// guestOfAll starts a guest that knows all nodes. Any goroutine may call it.
func (s *site) guestOfAll() (*guest.Guest, error) {
	cfg := guest.Config{Cluster: siteCluster, Secret: siteSecret, ListenPacket: s.ListenPacket}
	for _, n := range s.nodes {
		cfg.Join = append(cfg.Join, n.Addrs().Mesh)
	}
	g, err := guest.Start(s.Ctx, cfg, s.Log("guest"))
	if err == nil {
		s.T.Cleanup(g.Close)
	}
	return g, err
}

// restart ends a node with stop, and starts it again at its address.
func (s *site) restart(i int, stop func(*node.Node)) {
	s.T.Helper()
	cfg := s.Again(s.nodes[i].Name(), s.nodes[i].Addrs())
	admitGuests(&cfg)
	stop(s.nodes[i])
	s.nodes[i] = s.StartNode(cfg)
	s.Until("the node is ready", func() error { return probe(s.nodes[i], true) })
}

func (s *site) stopInOrder(n *node.Node) {
	s.Remove(n)
	s.Must(stopWithin(n, 30*time.Second))
}

// numbers records the payloads that a handler gets, by their first letter.
type numbers struct {
	mu   sync.Mutex
	seen map[byte][]int
}

func (r *numbers) handle(m node.Message) {
	time.Sleep(15 * time.Millisecond)
	n, _ := strconv.Atoi(string(m.Payload[1:]))
	r.mu.Lock()
	r.seen[m.Payload[0]] = append(r.seen[m.Payload[0]], n)
	r.mu.Unlock()
	if m.Payload[0] == 'r' {
		m.Reply(m.Payload)
	}
}

// has returns nil if the handler has got the numbers below count, each once and in order.
func (r *numbers) has(letter byte, count int) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, n := range r.seen[letter] {
		if n != i {
			return fmt.Errorf("%c: message %d has the number %d", letter, i, n)
		}
	}
	return isCount(len(r.seen[letter]), count)
}

func TestGuestKeepsItsIDsThroughARollingRestart(t *testing.T) {
	tier.CI(t, "three restarts under load")
	for name, stop := range map[string]func(*site, *node.Node){"Stop": (*site).stopInOrder, "Close": (*site).Stop} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(t *testing.T, s *site) { testRollingRestart(s, func(n *node.Node) { stop(s, n) }) })
		})
	}
}

func testRollingRestart(s *site, stop func(*node.Node)) {
	caller := s.Join("caller", s.nodes[0], admitGuests, func(cfg *node.Config) {
		cfg.NonVoter, cfg.Discover = true, node.Discover{} // it admits no guests
	})
	g := s.guestAt(s.nodes[0]) // it learns of the other nodes from that one
	idle := s.holdMany(g, "meter-", 10)
	conn, got := newHalfOpen(), &numbers{seen: map[byte][]int{}}
	handler := node.Handler{
		Message: got.handle, Sync: &node.Sync{}, Groups: []string{"all"},
		Finish: func(context.Context) { _ = conn.Close() },
	}
	var room *node.Held
	s.Must(g.Declare(s.Ctx, node.Kind{Pattern: "room-*", Open: func(_ context.Context, h *node.Held) (node.Handler, error) {
		if room != nil {
			return handler, errors.New("the id was opened twice")
		}
		room = h
		return handler, nil
	}}))
	_, err := caller.Request(s.Ctx, client.ToClient("room-1"), []byte("r0"), patiently)
	s.Must(err)
	device, speaker := s.hold(g, "device", conn.handler()), s.hold(caller, "speaker", node.Handler{})
	epoch := room.Epoch()

	calls := map[byte]func([]byte) error{
		'r': func(b []byte) error { return errorOf(caller.Request(s.Ctx, client.ToClient("room-1"), b, patiently)) },
		'a': func(b []byte) error {
			return errorOf(caller.Send(s.Ctx, "room-1", b, client.WithAck(wire.AckClient), patiently))
		},
		'l': func(b []byte) error { return errorOf(caller.Send(s.Ctx, "room-1", b, patiently)) },
		's': func(b []byte) error {
			return errorOf(caller.Send(s.Ctx, "room-1", b, client.KeepOnce(string(b)), patiently))
		},
		'g': func(b []byte) error {
			_, _ = speaker.SendTo(s.Ctx, client.ToGroup("all"), b) // the id may count as missed, and gets the message later
			return nil
		},
	}
	ctx, cancel := context.WithCancel(s.Ctx)
	var callers sync.WaitGroup
	for letter, call := range calls {
		callers.Go(func() {
			count := 0
			if letter == 'r' {
				count++
			}
			for ; ctx.Err() == nil; count++ {
				if err := call(fmt.Appendf(nil, "%c%d", letter, count)); err != nil {
					s.T.Errorf("%c%d: %v", letter, count, err)
				}
				time.Sleep(90 * time.Millisecond)
			}
			time.Sleep(5 * time.Second)
			if err := got.has(letter, count); err != nil {
				s.T.Error(err)
			}
		})
	}
	for i := range s.nodes {
		time.Sleep(time.Second)
		s.restart(i, stop)
	}
	cancel()
	callers.Wait()

	for _, h := range append(idle, room, device) {
		if err := context.Cause(h.Context()); err != nil {
			s.T.Fatalf("%s is lost: %v", h.ID(), err)
		}
	}
	if conn.closes.Load() != 0 || room.Epoch() != epoch {
		s.T.Errorf("closed or finished %d times; epoch %d after %d", conn.closes.Load(), room.Epoch(), epoch)
	}
	s.hold(caller, "room-1", node.Handler{}) // the orderly move still works
	if !errors.Is(context.Cause(room.Context()), node.ErrReplaced) || conn.closes.Load() != 1 {
		s.T.Errorf("after a takeover: %v, finished %d times", context.Cause(room.Context()), conn.closes.Load())
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestSlowHandlerAnswersAfterItsGuestHasChangedItsNode(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		calls := 0
		s.hold(s.guestAt(s.nodes[1]), "slow", node.Handler{Message: func(m node.Message) {
			if calls++; calls == 1 {
				time.Sleep(8 * time.Second)
				m.Reply(nil)
			}
		}})
		request, waiting := s.beginRequest(s.Ctx, "slow", ""), s.beginSend("slow", "", wire.AckClient)
		s.stopInOrder(s.nodes[1])
		s.expect("the request", request(), wire.OK)
		s.expect("the message that has waited", waiting(), wire.OK)
		s.Must(isCount(calls, 2))
	})
}

// A taker that comes at any moment of a relocation gets the id only after the guest has lost it.
func TestTakeoverDuringARelocation(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		all := s.holdMany(s.guestAt(s.nodes[1]), "room-", 60)
		var takers sync.WaitGroup
		for i, h := range all {
			takers.Go(func() {
				time.Sleep(time.Duration(i) * 12 * time.Millisecond)
				if _, err := s.nodes[i%2*2].Hold(s.Ctx, h.ID().ID, node.Handler{}); err != nil || h.Context().Err() == nil {
					t.Errorf("%s has two holders, or: %v", h.ID(), err)
				}
			})
		}
		s.stopInOrder(s.nodes[1])
		takers.Wait()
	})
}

func TestConnectionOutlastsTheCrashOfItsGuestsNode(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		g, staying, moving := s.guestAt(s.nodes[1]), newHalfOpen(), newHalfOpen()
		stays, moves := s.hold(g, "stays", staying.handler()), s.hold(g, "moves", moving.handler())
		room, epoch := s.hold(g, "room", node.Handler{}), stays.Epoch()
		s.Kill(s.nodes[1])
		next := s.takeWithin(10*time.Second, s.nodes[2], "moves")
		if room.Context().Err() == nil {
			t.Error("an id without a connection has outlasted its lease")
		}
		time.Sleep(15 * time.Second)
		for _, id := range []string{"stays", "moves"} {
			s.expect(id, s.beginRequest(s.Ctx, id, "later")(), wire.OK)
		}
		s.expectWritten("the connection that has stayed", staying, "later")
		s.expectWritten("the new connection", next, "later")
		s.expectWritten("the former connection", moving)
		if stays.Context().Err() != nil || staying.closes.Load() != 0 {
			t.Errorf("the connection was closed: %v", context.Cause(stays.Context()))
		}
		if stays.Epoch() <= epoch { // another holder could have fenced it meanwhile
			t.Errorf("the id has returned with epoch %d after %d", stays.Epoch(), epoch)
		}
		if !errors.Is(context.Cause(moves.Context()), node.ErrReplaced) || moving.closes.Load() != 1 {
			t.Errorf("the former connection: %v", context.Cause(moves.Context()))
		}
	})
}

func TestConnectionEndsIfItsGuestFindsNoNode(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		g, conn := s.guestAt(s.nodes[1]), newHalfOpen()
		held, released := s.hold(g, "device", conn.handler()), s.hold(g, "released", newHalfOpen().handler())
		for _, n := range s.nodes {
			s.Net.Unplug(s.Host(n.Name()))
			defer s.Net.Plug(s.Host(n.Name()))
		}
		time.Sleep(5 * time.Second)
		s.Must(probe(g, false), released.Release(), held.Context().Err())
		time.Sleep(9 * time.Second)
		if !errors.Is(context.Cause(held.Context()), node.ErrLeaseLost) || conn.closes.Load() != 1 {
			t.Errorf("%v, closed %d times", context.Cause(held.Context()), conn.closes.Load())
		}
	})
}

func TestIDsFinishIfTheirGuestHasNoOtherNode(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		s, saved := &site{c, c.Start(1, admitGuests)}, make(chan struct{})
		room := s.hold(s.guestAt(s.nodes[0]), "room", node.Handler{Finish: func(context.Context) { close(saved) }})
		s.stopInOrder(s.nodes[0])
		if <-saved; !errors.Is(context.Cause(room.Context()), node.ErrDrained) {
			t.Error(context.Cause(room.Context()))
		}
	})
}

// Guests that start together at nodes without guests spread exactly, and so do later ones that start in turn. If nodes
// have guests already, those that start together also count each other's trial connections, and spread only roughly.
func TestGuestsSpreadOverTheNodes(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for round := range 2 {
			hosts, errs := make([]string, 3), make([]error, 3)
			var starts sync.WaitGroup
			for i := range hosts {
				starts.Go(func() { hosts[i], errs[i] = s.hostOfNewGuest(fmt.Sprint("id-", round, i)) })
				time.Sleep(time.Duration(round) * time.Second)
			}
			starts.Wait()
			s.Must(errs...)
			if slices.Sort(hosts); !slices.Equal(hosts, []string{"n1", "n2", "n3"}) {
				t.Errorf("round %d: the guests have chosen %v", round, hosts)
			}
			time.Sleep(time.Second)
		}
	})
}

func (s *site) hostOfNewGuest(id string) (string, error) {
	g, err := s.guestOfAll()
	if err != nil {
		return "", err
	}
	if _, err := g.Hold(s.Ctx, id, node.Handler{}); err != nil {
		return "", err
	}
	route, err := g.Where(s.Ctx, id)
	return route.Node, err
}
