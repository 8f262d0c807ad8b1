package presence

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/topic"
	"imroute/raftfsm"
	"imroute/testdata/kit/seed"
)

// world is a cluster in memory: one table, and pipes between the nodes.
type world struct {
	t     testing.TB
	fsm   *raftfsm.FSM
	nodes [4]*testNode // the first is not used

	mu    sync.Mutex
	index uint64
	conns []net.Conn
}

type testNode struct {
	w           *world
	id          wire.NodeID
	incarnation wire.Incarnation
	batches     uint64
	*Presence
	topics  *topic.Registry[*routing.Member]
	members map[string]*routing.Member // by client id
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, fsm: raftfsm.NewFSM(raftfsm.FSMConfig{})}
	w.apply(&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 1, CACert: []byte("ca"), Level: raftfsm.MaxFeatureLevel})
	for id := wire.NodeID(1); id <= 3; id++ {
		w.apply(&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: id, Name: fmt.Sprintf("n%d", id), Version: "v", Addrs: wire.Addrs{Mesh: "a:1"}})
		w.start(id)
	}
	return w
}

func (w *world) apply(c *raftfsm.Command) raftfsm.Result {
	w.mu.Lock()
	defer w.mu.Unlock()
	b, err := raftfsm.Encode(c)
	if err != nil {
		w.t.Fatal(err)
	}
	w.index++
	r, ok := w.fsm.Apply(&raft.Log{Index: w.index, Term: 1, Data: b}).(raftfsm.Result)
	if !ok || r.Code != wire.OK {
		w.t.Fatalf("%+v: %+v", c, r)
	}
	return r
}

// start begins the next incarnation of a node.
func (w *world) start(id wire.NodeID) {
	ctx, stop := context.WithCancel(context.Background())
	n := &testNode{w: w, id: id, ctx: ctx, stop: stop, members: map[string]*routing.Member{}}
	boot := wire.Boot(1)
	if old := w.nodes[id]; old != nil {
		boot = wire.Boot(old.incarnation) + 1
	}
	n.incarnation = w.apply(&raftfsm.Command{Kind: raftfsm.KindNodeUp, Node: id, Boot: boot, Version: "v", Addrs: wire.Addrs{Mesh: "a:1"}}).Incarnation
	n.topics = topic.New[*routing.Member](n.propose)
	n.Presence = New(ctx, Config{Table: w.fsm, Events: w.fsm.Subscribe(4096), Quorum: cluster{}, Open: w.open})
	n.running.Go(func() { n.topics.Run(ctx) })
	n.running.Go(n.Run)
	w.mu.Lock()
	w.nodes[id] = n
	w.mu.Unlock()
}

// kill ends a node. The others hear of it later.
func (n *testNode) kill() {
	n.w.mu.Lock()
	n.stop()
	n.w.mu.Unlock()
	n.running.Wait()
}

func (n *testNode) propose(op raftfsm.Op, answered func(raftfsm.OpResult, error)) {
	n.batches++
	r := n.w.apply(&raftfsm.Command{Kind: raftfsm.KindBatch, Node: n.id, Incarnation: n.incarnation, Seq: n.batches, Ops: []raftfsm.Op{op}})
	answered(r.Ops[0], nil)
}

func (w *world) open(_ context.Context, to raftfsm.Holder) (net.Conn, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.nodes[to.Node]
	if n.incarnation != to.Incarnation || n.ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	ours, theirs := net.Pipe()
	n.running.Go(func() { n.Tell(theirs, n.topics) })
	w.conns = append(w.conns, ours)
	return ours, nil
}

// cut breaks all streams.
func (w *world) cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		_ = c.Close()
	}
	w.conns = nil
}

type testSession struct {
	routing.Session
	id wire.ClientID
}

func (s testSession) Client() wire.ClientID { return s.id }

var lobby = wire.Topic{Tenant: "acme", Kind: wire.TopicGroup, Name: "lobby"}

func (n *testNode) join(id string) {
	m := (&routing.Incarnation{Topics: n.topics}).NewMember(testSession{id: wire.ClientID{Tenant: "acme", ID: id}})
	n.members[id] = m
	m.Join(lobby, func(why *wire.Error) {
		if why != nil {
			n.w.t.Errorf("%s: %v", id, why)
		}
	})
}

func (n *testNode) leave(id string) {
	n.members[id].End()
	delete(n.members, id)
}

// want returns all users who are in the lobby.
func (w *world) want() []string {
	users := map[string]bool{}
	for _, n := range w.nodes[1:] {
		for id := range n.members {
			users[wire.ClientID{ID: id}.User()] = true
		}
	}
	return slices.Sorted(maps.Keys(users))
}

// testHolder follows the members frames as a client does.
type testHolder struct {
	Observer
	t       testing.TB
	refuses func() bool // it has no room

	mu        sync.Mutex
	now, next map[string]bool
	frames    int
	left      map[string]int
	results   []wire.Code
}

func newHolder(t testing.TB) *testHolder {
	return &testHolder{t: t, refuses: func() bool { return false }, now: map[string]bool{}, left: map[string]int{}}
}

func (h *testHolder) Client() wire.ClientID { return wire.ClientID{Tenant: "acme", ID: "watcher"} }

func (h *testHolder) Presence(f *wire.Frame) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.refuses() {
		return false
	}
	if err := f.Validate(false); err != nil || f.Tenant != "" || f.Seq > 1 {
		h.t.Errorf("%+v: %v", f, err)
	}
	h.frames++
	if f.Seq == 1 {
		h.next = map[string]bool{}
	}
	list := h.now
	if h.next != nil {
		list = h.next
	}
	for _, id := range f.IDs {
		list[id] = true
	}
	for _, id := range f.Left {
		delete(list, id)
		h.left[id]++
	}
	if f.Count == 0 {
		h.now, h.next = list, nil
	}
	return true
}

func (h *testHolder) Result(_ uint64, code wire.Code, _, _ string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.results = append(h.results, code)
}

func (h *testHolder) members() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.now))
}

// settle waits for longer than any news takes in this world.
func settle() {
	time.Sleep(10 * time.Second)
	synctest.Wait()
}

func (w *world) end() {
	for _, n := range w.nodes[1:] {
		n.kill()
	}
}

// TestRandomRooms lets members come and go on three nodes, with several devices. Meanwhile streams
// break, nodes die and watchers have no room. In the end every watcher has the same list.
func TestRandomRooms(t *testing.T) {
	first := seed.Of(t)
	for i := range uint64(10) {
		seed := first + i
		synctest.Test(t, func(t *testing.T) { randomRoom(t, seed) })
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func randomRoom(t *testing.T, seed uint64) {
	rnd := rand.New(rand.NewPCG(seed, 0))
	w := newWorld(t)
	defer w.end()
	type watching struct {
		n *testNode
		h *testHolder
		w *Watcher
	}
	var watchers []*watching
	watch := func(id wire.NodeID) {
		v := &watching{n: w.nodes[id], h: newHolder(t)}
		slow := rand.New(rand.NewPCG(seed, uint64(len(watchers)))) // guarded by the holder's mu
		v.h.refuses = func() bool { return slow.IntN(3) == 0 }
		v.w = v.n.NewWatcher(v.h, allowAll{})
		v.w.Watch(&wire.Frame{Type: wire.TypeWatch, Kind: wire.ToGroup, IDs: nil, To: "lobby", ID: 1})
		watchers = append(watchers, v)
	}
	for range 400 {
		n := w.nodes[1+rnd.IntN(3)]
		id := fmt.Sprintf("u%d/%d", rnd.IntN(300), rnd.IntN(3))
		switch x := rnd.IntN(100); {
		case x < 2:
			w.cut()
		case x < 4:
			n.kill()
			time.Sleep(time.Duration(rnd.IntN(2000)) * time.Millisecond)
			w.start(n.id)
			watchers = slices.DeleteFunc(watchers, func(v *watching) bool { return v.n == n })
		case x < 10:
			watch(n.id)
		case x < 12 && len(watchers) > 0:
			i := rnd.IntN(len(watchers))
			v := watchers[i]
			v.w.End()
			watchers = slices.Delete(watchers, i, i+1)
			if rnd.IntN(2) == 0 {
				watch(v.n.id) // at once, while news for the last watch is on its way
			}
		case x < 15:
			time.Sleep(time.Duration(rnd.IntN(300)) * time.Millisecond)
		case x < 20:
			for i := range rnd.IntN(1000) {
				if id := fmt.Sprintf("crowd%d", i); n.members[id] == nil {
					n.join(id)
				} else {
					n.leave(id)
				}
			}
		case n.members[id] == nil:
			n.join(id)
		default:
			n.leave(id)
		}
	}
	for id := range w.nodes[1:] {
		watch(wire.NodeID(id + 1))
	}
	settle()
	want := w.want()
	for i, v := range watchers {
		if got := v.h.members(); !slices.Equal(got, want) || !slices.Equal(v.h.results, []wire.Code{wire.OK}) {
			t.Errorf("watcher %d at %v has %d members, want %d; results %v", i, v.n.id, len(got), len(want), v.h.results)
		}
		v.w.End()
	}
	settle()
	for _, n := range w.nodes[1:] {
		n.rooms.mu.Lock()
		if len(n.rooms.by)+len(n.rooms.links)+len(n.rooms.changed) > 0 {
			t.Errorf("without watchers, node %v still has %+v", n.id, n.rooms.by)
		}
		n.rooms.mu.Unlock()
	}
}

// TestCrowdComesAtOnce counts the frames for a thousand arrivals.
func TestCrowdComesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		h := newHolder(t)
		w.nodes[1].NewWatcher(h, allowAll{}).Watch(&wire.Frame{Type: wire.TypeWatch, Kind: wire.ToGroup, IDs: nil, To: "lobby", ID: 1})
		settle()
		for i := range 1000 {
			w.nodes[1+i%3].join(fmt.Sprint("user", i))
		}
		settle()
		if len(h.members()) != 1000 || h.frames > 40 {
			t.Errorf("%d members in %d frames", len(h.members()), h.frames)
		}
	})
}

// TestMoveIsNoGoodbye moves a member to another node, with a gap shorter than the grace.
func TestMoveIsNoGoodbye(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		h := newHolder(t)
		w.nodes[1].NewWatcher(h, allowAll{}).Watch(&wire.Frame{Type: wire.TypeWatch, Kind: wire.ToGroup, IDs: nil, To: "lobby", ID: 1})
		w.nodes[2].join("bob")
		settle()
		w.nodes[2].leave("bob")
		time.Sleep(grace / 2)
		w.nodes[3].join("bob")
		settle()
		if h.left["bob"] > 0 || !slices.Equal(h.members(), []string{"bob"}) {
			t.Errorf("left %d times, members %v", h.left["bob"], h.members())
		}
		w.nodes[3].leave("bob")
		settle()
		if h.left["bob"] != 1 {
			t.Errorf("left %d times", h.left["bob"])
		}
	})
}

// TestVeryLargeGroup shows a part of a group that has too many members.
func TestVeryLargeGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		for i := range maxMembers + 2000 {
			w.nodes[1].join(fmt.Sprint("user", i))
		}
		h := newHolder(t)
		w.nodes[2].NewWatcher(h, allowAll{}).Watch(&wire.Frame{Type: wire.TypeWatch, Kind: wire.ToGroup, IDs: nil, To: "lobby", ID: 1})
		settle()
		if n := len(h.members()); n != maxMembers {
			t.Errorf("%d members", n)
		}
		for i := range maxMembers + 1000 {
			w.nodes[1].leave(fmt.Sprint("user", i))
		}
		w.nodes[3].join("new")
		settle()
		if got := h.members(); !slices.Contains(got, "new") || len(got) > 1001 {
			t.Errorf("%d members of 1001", len(got))
		}
	})
}
