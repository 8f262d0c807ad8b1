package topic

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
	"imroute/testdata/kit/seed"
)

// All tests run in virtual time: linger costs nothing.
func TestMain(m *testing.M) {
	clock.UseRuntime()
	goleak.VerifyTestMain(m)
}

// rig is a registry whose proposals wait until a test answers them.
type rig struct {
	*Registry[*member]
	mu       sync.Mutex
	proposed []raftfsm.OpKind // all so far
	waiting  []func(raftfsm.OpResult, error)
}

type member struct{ removed wire.Code }

func (*member) Client() wire.ClientID { return wire.ClientID{ID: "x"} }

func (m *member) Lasting(wire.Topic) bool                        { return false }
func (m *member) Removed(_ wire.Topic, code wire.Code, _ string) { m.removed = code }

func newRig() *rig {
	g := &rig{}
	g.Registry = New[*member](func(op raftfsm.Op, answered func(raftfsm.OpResult, error)) {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.proposed = append(g.proposed, op.Kind)
		g.waiting = append(g.waiting, answered)
	})
	return g
}

// inBubble runs f in virtual time, beside the registry's Run.
func inBubble(t *testing.T, f func(g *rig)) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig()
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { g.Run(ctx) })
		f(g)
		stop()
		running.Wait()
	})
}

// answer answers the oldest proposal. It returns false if there is none.
func (g *rig) answer(code raftfsm.OpCode, err error) bool {
	g.mu.Lock()
	if len(g.waiting) == 0 {
		g.mu.Unlock()
		return false
	}
	answered := g.waiting[0]
	g.waiting = g.waiting[1:]
	g.mu.Unlock()
	answered(raftfsm.OpResult{Code: code}, err)
	return true
}

func (g *rig) wantProposed(t *testing.T, want ...raftfsm.OpKind) {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	if !slices.Equal(g.proposed, want) {
		t.Errorf("proposed %v, want %v", g.proposed, want)
	}
}

var lobby = wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}

func TestFirstInLastOut(t *testing.T) {
	inBubble(t, func(g *rig) {
		a, b := &member{}, &member{}
		var told []string
		note := func(who string) func(*wire.Error) {
			return func(err *wire.Error) {
				if err != nil {
					who += " " + err.Code.String()
				}
				told = append(told, who)
			}
		}
		if !g.Join(lobby, a, note("a")) || !g.Join(lobby, b, note("b")) {
			t.Error("a Join was proposed, so later proposals are answered later")
		}
		if len(told) != 0 {
			t.Errorf("answered %v before the cluster agreed", told)
		}
		g.answer(raftfsm.OpOK, nil)
		g.Join(lobby, a, note("a again"))
		if !slices.Equal(told, []string{"a", "b", "a again"}) || len(g.Members(lobby)) != 2 {
			t.Fatalf("answered %v", told)
		}
		g.Leave(lobby, a)
		if g.Leave(lobby, a) {
			t.Error("left twice")
		}
		g.Leave(lobby, b)
		g.wantProposed(t, raftfsm.Join)
		time.Sleep(2 * linger)
		synctest.Wait()
		g.wantProposed(t, raftfsm.Join, raftfsm.Leave)

		told = nil
		if g.Join(lobby, b, note("b")) {
			t.Error("the Leave in flight must be answered before this Join")
		}
		g.answer(raftfsm.OpOK, nil)
		if len(told) != 0 {
			t.Errorf("answered %v before the cluster agreed", told)
		}
		g.wantProposed(t, raftfsm.Join, raftfsm.Leave, raftfsm.Join)
		g.answer(raftfsm.OpOverloaded, nil)
		if !slices.Equal(told, []string{"b overloaded"}) || g.Stats() != (Stats{}) {
			t.Errorf("answered %v, %+v is left", told, g.Stats())
		}
		if !g.HasRoom(lobby, 1) || len(g.groups.of) != 0 {
			t.Errorf("groups are still counted: %v", g.groups.of)
		}

		told = nil
		g.Join(lobby, a, note("a"))
		g.answer(0, errors.New("the incarnation ended"))
		if !slices.Equal(told, []string{"a unavailable"}) || g.Count(lobby) != 0 {
			t.Errorf("answered %v", told)
		}
	})
}

// A member that comes and goes costs one agreed operation.
func TestLinger(t *testing.T) {
	inBubble(t, func(g *rig) {
		m := &member{}
		for range 50 {
			g.Join(lobby, m, func(*wire.Error) {})
			g.answer(raftfsm.OpOK, nil)
			g.Leave(lobby, m)
			time.Sleep(linger / 2)
		}
		g.wantProposed(t, raftfsm.Join)
	})
}

// Whatever members do and however answers come, in the end the cluster knows whether there are any.
func TestConverges(t *testing.T) {
	seed := seed.Of(t)
	rnd := rand.New(rand.NewPCG(seed, 1))
	for range 200 {
		inBubble(t, func(g *rig) {
			members := []*member{{}, {}, {}}
			joined, answered, in := 0, 0, map[*member]bool{}
			for range 60 {
				switch m := members[rnd.IntN(3)]; rnd.IntN(5) {
				case 0, 1:
					joined++
					in[m] = true
					g.Join(lobby, m, func(*wire.Error) { answered++ })
				case 2:
					delete(in, m)
					g.Leave(lobby, m)
				case 3:
					g.answer(raftfsm.OpOK, nil)
				case 4:
					time.Sleep(linger)
				}
			}
			for more := true; more; {
				time.Sleep(2 * linger)
				synctest.Wait()
				more = g.answer(raftfsm.OpOK, nil)
			}
			known := len(g.proposed) > 0 && g.proposed[len(g.proposed)-1] == raftfsm.Join
			want := Stats{Memberships: len(in)}
			if len(in) > 0 {
				want.Topics = 1
			}
			if known != (len(in) > 0) || g.Stats() != want || g.Count(lobby) != len(in) || joined != answered {
				t.Fatalf("%d members, %+v; %d of %d joins answered; %v", len(in), g.Stats(), answered, joined, g.proposed)
			}
		})
	}
}

func TestClear(t *testing.T) {
	inBubble(t, func(g *rig) {
		settled, joining := &member{}, &member{}
		g.Join(lobby, settled, func(*wire.Error) {})
		g.answer(raftfsm.OpOK, nil)
		g.Leave(lobby, settled)
		time.Sleep(2 * linger)
		synctest.Wait()
		var why wire.Code
		g.Join(lobby, joining, func(err *wire.Error) { why = err.Code }) // waits for the Leave
		if n := g.Clear(lobby, wire.GroupClosed, ""); n != 1 || why != wire.GroupClosed || joining.removed != 0 {
			t.Errorf("%d removed, answered %v, removed with %v", n, why, joining.removed)
		}
		g.answer(raftfsm.OpOK, nil)
		g.Join(lobby, settled, func(*wire.Error) {})
		g.answer(raftfsm.OpOK, nil)
		if n := g.Clear(lobby, wire.GroupClosed, ""); n != 1 || settled.removed != wire.GroupClosed {
			t.Errorf("%d removed, with %v", n, settled.removed)
		}
		time.Sleep(2 * linger)
		synctest.Wait()
		g.answer(raftfsm.OpOK, nil)
		g.wantProposed(t, raftfsm.Join, raftfsm.Leave, raftfsm.Join, raftfsm.Leave)
		if g.Stats() != (Stats{}) {
			t.Errorf("%+v is left", g.Stats())
		}
	})
}
