package routing

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"imroute/mesh/lane"
	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/routing/topic"
	"imroute/raftfsm"
)

// patience limits every wait of these tests.
const patience = 20 * time.Second

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// routerRig is a router with a table, sessions, reads and lanes that the test controls. It is also
// the node's Incarnation.
type routerRig struct {
	t testing.TB
	*Router
	stop  context.CancelFunc
	ended chan struct{}

	mu      sync.Mutex
	routes  map[string]raftfsm.Route // the local table
	applied uint64
	truth   func(id string) (quorum.Location, error) // the linearizable read
	refresh func(context.Context) error
	reads   int
	noLease bool
	lanes   map[wire.NodeID]*lane.Session
	open    map[wire.ClientID]*fakeSession
	over    map[wire.NodeID]bool // nodes whose incarnation has ended
	down    map[wire.NodeID]bool // nodes without a connection
}

const (
	rigSelf wire.NodeID      = 1
	rigInc  wire.Incarnation = 4
)

func newRouterRig(t testing.TB) *routerRig {
	g := &routerRig{
		t: t, routes: map[string]raftfsm.Route{}, lanes: map[wire.NodeID]*lane.Session{}, ended: make(chan struct{}),
		open: map[wire.ClientID]*fakeSession{}, down: map[wire.NodeID]bool{},
		refresh: func(context.Context) error { return nil },
	}
	g.truth = func(id string) (quorum.Location, error) {
		r, ok := g.routes[id]
		return quorum.Location{Route: r, Found: ok, Index: g.applied}, nil
	}
	ctx, stop := context.WithCancel(t.Context())
	g.stop = stop
	g.Router = New(ctx, Config{
		Self: rigSelf, Incarnations: &Incarnations{}, Table: rigTable{g}, Rules: g, Quorum: g, Mesh: g, Lease: g, Starter: g, Webhook: g,
		Counts: &topic.Counts{}, MaxBytes: 1 << 20,
	})
	g.SetIncarnation(newIncarnation(g))
	go func() {
		defer close(g.ended)
		g.Run()
	}()
	t.Cleanup(func() {
		g.end()
		for _, l := range g.lanes {
			_ = l.Close()
		}
	})
	return g
}

func (g *routerRig) Likely() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.noLease
}

func (g *routerRig) Lanes() int { return 1 }

func (g *routerRig) Lane(owner wire.NodeID, _ int) *lane.Session {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lanes[owner]
}

func (g *routerRig) Connected(id wire.NodeID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.down[id]
}

func (g *routerRig) Refresh(ctx context.Context) error { return g.refresh(ctx) }

func (g *routerRig) Locate(ctx context.Context, c wire.ClientID) (quorum.Location, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reads++
	if err := ctx.Err(); err != nil {
		return quorum.Location{}, err
	}
	return g.truth(c.ID)
}

func (g *routerRig) Start(context.Context, wire.ClientID, string, <-chan struct{}) (raftfsm.Route, *wire.Error) {
	return raftfsm.Route{}, &wire.Error{Code: wire.Offline}
}

func (g *routerRig) Blocks(wire.ClientID, string) bool    { return false }
func (g *routerRig) ForMembersOnly(_, group string) bool  { return group == "secret" }
func (g *routerRig) Undelivered(*wire.Forward, wire.Code) {}

// noReplay keeps no lists.
type noReplay struct{}

func (noReplay) Absent(string, string) iter.Seq[Session]   { return slices.Values([]Session(nil)) }
func (noReplay) AbsentOf(wire.ClientID) []ownership.Holder { return nil }
func (noReplay) LostOnTheWay(wire.NodeID, *wire.Forward)   {}

// hookedMesh has the test choose each lane.
type hookedMesh struct {
	Mesh
	lane func() *lane.Session
}

func (hookedMesh) Lanes() int                            { return 1 }
func (m hookedMesh) Lane(wire.NodeID, int) *lane.Session { return m.lane() }

func (g *routerRig) Number() wire.Incarnation { return rigInc }

func (g *routerRig) Find(c wire.ClientID, epoch wire.Epoch) ownership.Holder {
	if s, ok := g.Current(c).(*fakeSession); ok && s.epoch == epoch {
		return s
	}
	return nil
}

func (g *routerRig) Holders(c wire.ClientID) (ownership.Holder, []ownership.Holder) {
	return g.Current(c), nil
}

func (g *routerRig) Current(c wire.ClientID) ownership.Holder {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s := g.open[c]; s != nil {
		return s
	}
	return nil
}

// newIncarnation returns an incarnation whose cluster agrees to every Join and Leave at once.
func newIncarnation(o Owned) *Incarnation {
	return &Incarnation{Owned: o, Replay: noReplay{}, Topics: topic.New[*Member](func(_ raftfsm.Op, answered func(raftfsm.OpResult, error)) {
		answered(raftfsm.OpResult{Code: raftfsm.OpOK}, nil)
	})}
}

// rigTable is the rig as a Table.
type rigTable struct{ *routerRig }

func (g *routerRig) end() {
	g.stop()
	<-g.ended
}

func (g *routerRig) set(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

func (g rigTable) Lookup(c wire.ClientID) (raftfsm.Route, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r, ok := g.routes[c.ID]
	return r, ok
}

func (g rigTable) FeatureLevel() uint32 { return raftfsm.TrustFeatureLevel }

func (g rigTable) Applied() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.applied
}

func (g rigTable) WaitApplied(context.Context, uint64) error { return nil }

// Devices makes devices of the routes whose ids begin with user/.
func (g rigTable) Devices(user wire.ClientID, buf []raftfsm.Device) []raftfsm.Device {
	g.mu.Lock()
	defer g.mu.Unlock()
	for id, r := range g.routes {
		if id == user.ID || strings.HasPrefix(id, user.ID+"/") {
			buf = append(buf, raftfsm.Device{ID: strings.TrimPrefix(id, user.ID), Route: r})
		}
	}
	return buf
}

func (g rigTable) Holders(wire.Topic, []raftfsm.Holder) []raftfsm.Holder { return nil }
func (g rigTable) Filters() *raftfsm.Filters                             { return nil }
func (g rigTable) Nodes() []raftfsm.Node                                 { return nil }

func (g rigTable) NameOf(id wire.NodeID) string { return fmt.Sprintf("n%d", id) }

func (g rigTable) Incarnation(id wire.NodeID) (wire.Incarnation, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return rigInc, !g.over[id]
}

func route(id string, node wire.NodeID, epoch wire.Epoch) raftfsm.Route {
	return raftfsm.Route{Client: wire.ClientID{ID: id}, Node: node, Incarnation: rigInc, Epoch: epoch}
}

// peer gives the rig a lane to a node. No reader empties the lane.
func (g *routerRig) peer(id wire.NodeID, queue int) *lane.Session {
	l, err := lane.New(lane.Config{Peer: id, Handler: g.Router, QueueBytes: queue})
	if err != nil {
		g.t.Fatal(err)
	}
	g.set(func() { g.lanes[id] = l })
	return l
}

// login registers a session of a client here, under an epoch.
func (g *routerRig) login(id string, epoch wire.Epoch) *fakeSession {
	s := &fakeSession{client: wire.ClientID{ID: id}, instance: uint64(epoch), epoch: epoch, results: make(chan string, 100)}
	g.set(func() { g.open[s.client] = s })
	return s
}

func (g *routerRig) sendMsg(s *fakeSession, to string, counter uint64, ack wire.AckMode, timeout time.Duration) {
	g.Send(s, s.order, s.message(wire.ToClient, to, counter, ack), timeout)
}

func (s *fakeSession) message(kind wire.Kind, to string, counter uint64, ack wire.AckMode) *wire.Forward {
	return &wire.Forward{Kind: kind, To: to, From: s.client.ID, Instance: wire.Sender(s.client, s.instance), Counter: counter, Ack: ack, Payload: []byte("x")}
}

// fakeSession accepts or refuses messages as the test tells it, and keeps the outcomes for its own
// messages.
type fakeSession struct {
	Session
	client   wire.ClientID
	instance uint64
	epoch    wire.Epoch
	results  chan string
	order    *Order // nil: its messages have no order

	mu      sync.Mutex
	got     []uint64
	refuse  []wire.Code // refusals of the next deliveries; later ones are accepted
	receipt wire.Code   // outcome that is given at once; 0: Delivered
}

func (s *fakeSession) Client() wire.ClientID { return s.client }
func (s *fakeSession) ID() wire.SessionID    { return wire.SessionID{Instance: s.instance, Attempt: 1} }

func (s *fakeSession) Ended(counter uint64, o wire.Outcome) {
	text := fmt.Sprintf("%d %v", counter, o.Code)
	if o.Node != "" {
		text += " " + o.Node
	}
	if o.Count > 0 {
		text += fmt.Sprintf(" reached %d", o.Count)
	}
	s.results <- text
}

func (s *fakeSession) Deliver(m *wire.Forward, to ownership.Receipt, _ *ownership.Cork) (wire.Code, string) {
	s.mu.Lock()
	if len(s.refuse) > 0 {
		code := s.refuse[0]
		s.refuse = s.refuse[1:]
		s.mu.Unlock()
		return code, ""
	}
	s.got = append(s.got, m.Counter)
	code := s.receipt
	s.mu.Unlock()
	if code == 0 {
		code = wire.Delivered
	}
	if m.Ack != wire.AckNone {
		to.Receipt(s.client, m.Ref, code)
	}
	return 0, ""
}

func (s *fakeSession) took() []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.got)
}

func (s *fakeSession) wants(t *testing.T, want string) {
	t.Helper()
	select {
	case got := <-s.results:
		if got != want {
			t.Errorf("%s got %q, want %q", s.client, got, want)
		}
	case <-time.After(patience):
		t.Fatalf("%s did not get %q", s.client, want)
	}
}

func (g *routerRig) retriesEmpty() bool { return g.retries.n.Load() == 0 }

func (*fakeSession) HandsOver() bool      { return false }
func (*fakeSession) CloseCode() wire.Code { return wire.None }
