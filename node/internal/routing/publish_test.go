package routing

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/topic"
	"imroute/raftfsm"
	"imroute/testdata/kit/wait"
)

// publishRig is a router on a real table. Node 2 is up too, but nobody reads the lane to it.
type publishRig struct {
	*routerRig
	fsm     *raftfsm.FSM
	index   uint64
	seq     map[wire.NodeID]uint64
	counter uint64
	sender  outcomeChan

	// access decides about the private group "secret". The test sets it before it publishes.
	access func(client string) *wire.Error
}

type outcomeChan chan wire.Outcome

func (c outcomeChan) Ended(_ uint64, o wire.Outcome) { c <- o }

func newPublishRig(t testing.TB) *publishRig {
	g := &publishRig{
		routerRig: newRouterRig(t), fsm: raftfsm.NewFSM(raftfsm.FSMConfig{}),
		seq: map[wire.NodeID]uint64{}, sender: make(outcomeChan, 1000),
	}
	g.apply(&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 1, Level: raftfsm.FilterFeatureLevel})
	for node := rigSelf; node <= 2; node++ {
		g.apply(&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: node, Name: fmt.Sprint("n", uint64(node))})
		for boot := range rigInc {
			g.apply(&raftfsm.Command{Kind: raftfsm.KindNodeUp, Node: node, Boot: wire.Boot(boot + 1)})
		}
	}
	g.Table = g.fsm
	g.Incarnation().Topics = topic.New[*Member](func(op raftfsm.Op, answered func(raftfsm.OpResult, error)) {
		answered(g.op(rigSelf, op), nil)
	})
	g.Incarnation().Guard = g
	return g
}

func (g *publishRig) Enter(_ context.Context, m access.Membership, _ bool, enter func(bool)) *wire.Error {
	why := g.access(m.User)
	if why == nil {
		enter(true)
	}
	return why
}

func (g *publishRig) apply(c *raftfsm.Command) raftfsm.Result {
	b, err := raftfsm.Encode(c)
	if err != nil {
		g.t.Fatal(err)
	}
	g.index++
	r, _ := g.fsm.Apply(&raft.Log{Index: g.index, Term: 1, Data: b}).(raftfsm.Result)
	if r.Code != wire.OK {
		g.t.Fatalf("%s: %+v", c.Kind, r)
	}
	return r
}

func (g *publishRig) op(node wire.NodeID, op raftfsm.Op) raftfsm.OpResult {
	g.seq[node]++
	c := &raftfsm.Command{Kind: raftfsm.KindBatch, Node: node, Incarnation: rigInc, Seq: g.seq[node], Ops: []raftfsm.Op{op}}
	return g.apply(c).Ops[0]
}

// subscriber notes the topics of the messages that it gets.
type subscriber struct {
	Session
	id     string
	member *Member
	during func() // if set, Deliver calls it

	mu   sync.Mutex
	got  []string
	full bool
}

func (s *subscriber) Client() wire.ClientID { return wire.ClientID{ID: s.id} }

func (s *subscriber) take(topic string) wire.Code {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.full {
		return wire.Overloaded
	}
	s.got = append(s.got, strings.Clone(topic))
	return wire.None
}

func (s *subscriber) DeliverMulticast(c *ownership.Multicast) wire.Code {
	return s.take(c.Frame.Frame().To)
}

func (s *subscriber) QueueShared(f *wire.Shared) wire.Code { return s.take(f.Frame().To) }

func (s *subscriber) Deliver(m *wire.Forward, _ ownership.Receipt, _ *ownership.Cork) (wire.Code, string) {
	if s.during != nil {
		s.during()
	}
	return s.take(m.To), ""
}

func (s *subscriber) topics() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.got)
}

func (s *subscriber) setFull(full bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.full = full
}

func (s *subscriber) has(t *testing.T, want ...string) {
	t.Helper()
	if got := s.topics(); !slices.Equal(got, want) {
		t.Errorf("%s got %q, want %q", s.id, got, want)
	}
}

func (g *publishRig) subscribe(id string, subscriptions ...string) *subscriber {
	s := &subscriber{id: id}
	s.member = g.Incarnation().NewMember(s)
	for _, subscription := range subscriptions {
		g.join(s, filter.Row("", subscription))
	}
	return s
}

func (g *publishRig) join(s *subscriber, row wire.Topic) {
	s.member.Subscribe(row, func(why *wire.Error) {
		if why != nil {
			g.t.Errorf("%s: %v", row, why)
		}
	})
}

func (g *publishRig) message(topic string, ack wire.AckMode) *wire.Forward {
	g.counter++
	m := &wire.Forward{Kind: wire.ToTopic, To: topic, From: "pub", Instance: 7, Counter: g.counter, Ack: ack, Props: []byte{1}}
	if filter.IsGroup(topic) {
		m.Kind = wire.ToGroup
	}
	return m
}

func (g *publishRig) publish(topic string, ack wire.AckMode) {
	g.Publish(g.sender, g.message(topic, ack), Publishing{})
}

func (g *publishRig) wants(code wire.Code, count uint32) wire.Outcome {
	g.t.Helper()
	select {
	case o := <-g.sender:
		if o.Code != code || o.Count != count {
			g.t.Errorf("%+v, want %v and %d", o, code, count)
		}
		return o
	case <-time.After(patience):
		g.t.Fatalf("no outcome, want %v", code)
		return wire.Outcome{}
	}
}

func TestEachSessionGetsOneCopy(t *testing.T) {
	long := strings.Repeat("long/", 100) + "x"
	for _, crowd := range []int{0, 2 * maxDirect} { // without and with a queue
		g := newPublishRig(t)
		all := g.subscribe("all", "#", "a/#", "+/b", "a/b")
		exact := g.subscribe("exact", "a/b", "*", long)
		system := g.subscribe("system", "$SYS/#")
		for i := range crowd {
			g.subscribe(fmt.Sprint(i), "a/+", "long/#")
		}
		for topic, count := range map[string]int{"a/b": 2 + crowd, long: 2 + crowd, "*": 2, "$SYS/x": 1} {
			g.publish(topic, wire.AckOwner)
			g.wants(wire.Delivered, uint32(count))
		}
		g.publish("$other", wire.AckOwner)
		g.wants(wire.Offline, 0)
		system.has(t, "$SYS/x")
		if len(all.topics()) != 3 || !slices.Equal(all.topics(), exact.topics()) {
			t.Errorf("%q and %q", all.topics(), exact.topics())
		}
	}
}

func TestGroupMessagesReachFilters(t *testing.T) {
	g := newPublishRig(t)
	all, worker := g.subscribe("all", "#", "$SYS/#"), g.subscribe("worker", "$share/w/#")
	for _, group := range []string{"$SYS/x", "a/+", "a/b"} { // the first two are no topics
		g.Send(g.sender, nil, &wire.Forward{Kind: wire.ToGroup, To: group, From: "sdk", Instance: 1, Counter: 1}, patience)
	}
	member := g.subscribe("member", "stored", "+")
	g.ToFilters(wire.Topic{Name: "stored"}, func() *wire.Shared { return wire.NewShared(&wire.Frame{To: "stored"}) })
	wait.For(t, "both messages", func() error {
		if len(all.topics()) < 2 || g.FanoutBytes() > 0 {
			return fmt.Errorf("%q", all.topics())
		}
		return nil
	})
	if got := slices.Sorted(slices.Values(all.topics())); !slices.Equal(got, []string{"a/b", "stored"}) {
		t.Error(got)
	}
	worker.has(t, "a/b")
	member.has(t) // package coordinator serves the members of the group
}

func TestPublishesKeepTheirOrderAcrossTopics(t *testing.T) {
	g := newPublishRig(t)
	all := g.subscribe("all", "#")
	for i := range 4 * maxDirect {
		g.subscribe(fmt.Sprint(i), "crowded")
	}
	g.access = func(string) *wire.Error { return nil }
	var want []string
	for i := range 600 {
		want = append(want, []string{"crowded", "quiet", "quiet", "secret", "quiet"}[i%5])
		g.publish(want[i], wire.AckNone)
	}
	g.publish("last", wire.AckOwner)
	g.wants(wire.Delivered, 1)
	all.has(t, append(want, "last")...)
}

func TestFiltersRespectPrivateGroups(t *testing.T) {
	g := newPublishRig(t)
	joined, guest, outsider := g.subscribe("joined", "secret", "#"), g.subscribe("guest", "+"), g.subscribe("outsider", "#")
	workers := [...]*subscriber{g.subscribe("guest", "$share/w/#"), g.subscribe("outsider", "$share/w/#")}
	g.access = func(client string) *wire.Error {
		if client != "guest" {
			return &wire.Error{Code: wire.Forbidden}
		}
		return nil
	}
	for range 2 {
		g.publish("secret", wire.AckOwner)
		g.wants(wire.Delivered, 3)
	}
	for _, s := range []*subscriber{joined, guest, workers[0]} {
		s.has(t, "secret", "secret")
	}
	outsider.has(t)
	workers[1].has(t)

	t.Log("a store that is slow delays no other publisher, and one that fails is reported")
	for _, w := range workers {
		w.member.End()
	}
	stuck := make(chan struct{})
	g.access = func(string) *wire.Error {
		<-stuck
		return &wire.Error{Code: wire.Unavailable}
	}
	for i := range 2 * g.fanout.workers {
		m := g.message("secret", wire.AckNone)
		m.Instance = uint64(100 + i)
		g.Publish(g.sender, m, Publishing{})
	}
	for i := range maxDirect {
		g.subscribe(fmt.Sprint(i), "open")
	}
	g.publish("open", wire.AckOwner)
	g.wants(wire.Delivered, maxDirect+3)
	close(stuck)
	g.publish("secret", wire.AckOwner)
	g.wants(wire.Unavailable, 1)
}

func TestSharesTakeTurns(t *testing.T) {
	g := newPublishRig(t)
	a, b, other := g.subscribe("a", "$share/w/jobs/+"), g.subscribe("b", "$share/w/jobs/+"), g.subscribe("other", "$share/x/jobs/1")
	for range 10 {
		g.publish("jobs/1", wire.AckNone)
	}
	if len(a.topics()) != 5 || len(b.topics()) != 5 || len(other.topics()) != 10 {
		t.Errorf("%q, %q and %q", a.topics(), b.topics(), other.topics())
	}

	t.Log("a full member is passed over, and if all are, a message with an ack waits")
	a.setFull(true)
	for range 2 {
		g.publish("jobs/2", wire.AckOwner)
		g.wants(wire.Delivered, 1)
	}
	b.setFull(true)
	g.publish("jobs/3", wire.AckNone)
	g.publish("jobs/4", wire.AckOwner)
	a.setFull(false)
	g.wants(wire.Delivered, 1)
	if got := fmt.Sprint(a.topics()[5:], b.topics()[5:], g.stats.SharedRefused.Load()); got != "[jobs/4] [jobs/2 jobs/2] 1" {
		t.Error(got)
	}
}

func TestSharesBesideTheStore(t *testing.T) {
	g := newPublishRig(t)
	row := filter.Row("", "$share/w/a")
	second := wire.Topic{Kind: row.Kind, Name: filter.Stored(row.Name)}
	stored := g.subscribe("stored")
	g.join(stored, second)
	if live, mixed := g.LiveShares("", wire.ToGroup, "a", 1); live != nil || mixed != nil {
		t.Errorf("live: %q, mixed: %q", live, mixed)
	}
	g.publish("a", wire.AckOwner) // it has not passed the store
	g.wants(wire.Delivered, 1)

	clean := g.subscribe("clean", "$share/w/a")
	how := Publishing{Stored: true, Expected: []string{row.Name}}
	for range 2 {
		g.Publish(g.sender, g.message("a", wire.AckOwner), how)
		g.wants(wire.Delivered, 1)
	}
	clean.member.End()
	g.Publish(g.sender, g.message("a", wire.AckOwner), how)
	if o := g.wants(wire.Offline, 0); !slices.Equal(o.Missed.IDs, how.Expected) {
		t.Errorf("missed: %+v", o.Missed)
	}
	stored.has(t, "a")
	clean.has(t, "a", "a")
}

func TestShareEndsWhileASessionTakesThePublish(t *testing.T) {
	g := newPublishRig(t)
	g.peer(2, 0)
	g.op(2, raftfsm.Op{Kind: raftfsm.Join, Topic: filter.Row("", "$share/w/a")})
	g.subscribe("plain", "a").during = func() { g.NodeEnded(2, rigInc) }
	g.publish("a", wire.AckClient)
	g.wants(wire.Delivered, 2)
}

// A node that ends with a publish is no failure. Another member of a share gets the message, unless
// it must arrive at most once.
func TestPublishOutlivesANode(t *testing.T) {
	for ack, want := range map[wire.AckMode]int{wire.AckOwner: 2, wire.AckClient: 1} {
		g := newPublishRig(t)
		lane := g.peer(2, 0)
		for _, subscription := range []string{"a", "+", "#", "$share/w/a"} {
			g.op(2, raftfsm.Op{Kind: raftfsm.Join, Topic: filter.Row("", subscription)})
		}
		worker := g.subscribe("worker", "$share/w/a")
		g.publish("a", ack)
		g.publish("a", ack)
		if sent := lane.Stats().LastSeq; sent != 3 || len(g.sender) > 0 {
			t.Fatalf("%d messages and %d outcomes, want one for each publish, one for the share, and none", sent, len(g.sender))
		}
		g.apply(&raftfsm.Command{Kind: raftfsm.KindNodeDown, Node: 2, Incarnation: rigInc})
		g.NodeEnded(2, rigInc)
		g.wants(wire.Delivered, 1)
		g.wants(wire.Delivered, 1)
		if got := len(worker.topics()); got != want {
			t.Errorf("ack %d: the worker got %d messages", ack, got)
		}
	}
}

// A node without room refuses a publish only if no other one has delivered it.
func TestPartlyDeliveredPublishIsInDoubt(t *testing.T) {
	g := newPublishRig(t)
	g.peer(2, 64<<10)
	g.op(2, raftfsm.Op{Kind: raftfsm.Join, Topic: filter.Row("", "a")})
	publish := func(ack wire.AckMode) {
		m := g.message("a", ack)
		m.Payload = make([]byte, 30<<10)
		g.Publish(g.sender, m, Publishing{})
	}
	publish(wire.AckNone)
	publish(wire.AckNone)
	publish(wire.AckOwner)
	g.wants(wire.Overloaded, 0)
	g.subscribe("here", "a")
	publish(wire.AckOwner)
	g.wants(wire.Unknown, 1)
}

func TestPublishWaitsForRoom(t *testing.T) {
	g := newPublishRig(t)
	g.peer(2, 64<<10)
	g.op(2, raftfsm.Op{Kind: raftfsm.Join, Topic: filter.Row("", "a")})
	waits := 0
	how := Publishing{MayWait: func() bool {
		waits++
		g.peer(2, 64<<10) // as if the peer had acknowledged everything
		return true
	}}
	for range 5 {
		m := g.message("a", wire.AckNone)
		m.Payload = make([]byte, 30<<10)
		g.Publish(g.sender, m, how)
	}
	if waits != 2 || len(g.sender) > 0 {
		t.Errorf("%d waits and %d refusals", waits, len(g.sender))
	}
}

// BenchmarkPublish shows that the cost of a publish does not depend on the number of filters.
func BenchmarkPublish(b *testing.B) {
	for _, n := range []int{1000, 100_000} {
		g := newPublishRig(b)
		s := g.subscribe("s")
		s.setFull(true) // so that it keeps nothing
		topics := make([]string, n)
		for i := range n {
			g.join(s, filter.Row("", fmt.Sprintf([]string{"site/%d/+", "site/%d/#", "+/%d/t"}[i%3], i)))
			topics[i] = fmt.Sprintf("site/%d/t", i)
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				g.publish(topics[i*997%1000*(n/1000)], wire.AckNone)
			}
		})
	}
}
