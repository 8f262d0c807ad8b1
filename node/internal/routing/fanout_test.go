package routing

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// listener is a session in a group that answers as the test tells it.
type listener struct {
	Session
	id     string
	code   wire.Code // of DeliverMulticast
	awaits bool      // takes the message and never gives a receipt
}

func (l *listener) Client() wire.ClientID      { return wire.ClientID{ID: l.id} }
func (l *listener) Awaits(wire.MessageID) bool { return l.awaits }

func (l *listener) DeliverMulticast(*ownership.Multicast) wire.Code { return l.code }

func (g *routerRig) join(t wire.Topic, s Session) {
	g.Incarnation().NewMember(s).Join(t, func(why *wire.Error) {
		if why != nil {
			g.t.Error(why)
		}
	})
}

var lobby = wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}

func toLobby(counter uint64, timeout time.Duration) *wire.Forward {
	return &wire.Forward{
		Kind: wire.ToGroup, To: lobby.Name, From: "alice", Instance: 9, Counter: counter, Ref: counter,
		Incarnation: rigInc, Ack: wire.AckOwner, LeftMS: uint32(timeout / time.Millisecond),
	}
}

// TestTurns: a turn is bounded, keeps the order, and joins only messages with the same recipients.
func TestTurns(t *testing.T) {
	for _, c := range []struct {
		kind  wire.Kind
		bytes int
		want  []int
	}{
		{wire.ToGroup, fanoutCost, []int{fanoutTurn, 1}},
		{wire.ToGroup, fanoutTurnBytes / 2, []int{2, 2, 1}},
		{wire.ToGroup, 2 * fanoutTurnBytes, []int{1, 1}},
		{wire.ToOthers, fanoutCost, []int{1, 1}},
	} {
		q := fanoutQueue{address: address{kind: c.kind}}
		for _, size := range c.want {
			for range size {
				q.messages = append(q.messages, &fanoutMessage{address: q.address, bytes: c.bytes})
			}
		}
		rest := slices.Clone(q.messages)
		for _, size := range c.want {
			turn, bytes := q.takeTurn(nil)
			if !slices.Equal(turn, rest[:size]) || bytes != size*c.bytes {
				t.Fatalf("%+v: a turn of %d messages and %d bytes", c, len(turn), bytes)
			}
			rest = rest[size:]
		}
	}
}

// TestFanoutAnswers: a node answers once. The answer has the number of reached sessions and the
// names of the others.
func TestFanoutAnswers(t *testing.T) {
	for _, c := range []struct {
		name    string
		members []Session
		want    string
	}{
		{"nobody", nil, "offline 0, missed 0 []"},
		{"all", []Session{&listener{id: "a", code: wire.Delivered}, &listener{id: "b", code: wire.Delivered}}, "delivered 2, missed 0 []"},
		{"one is full", []Session{&listener{id: "a", code: wire.Delivered}, &listener{id: "b", code: wire.Overloaded}}, "delivered 1, missed 1 [b]"},
		{"one has just gone", []Session{&listener{id: "a", code: wire.Delivered}, &listener{id: "b", code: wire.NotOwner}}, "delivered 1, missed 0 []"},
		{"two are silent", []Session{
			&listener{id: "a", code: wire.Delivered}, &listener{id: "b", awaits: true}, &listener{id: "c", awaits: true}, &listener{id: "d", code: wire.TooLarge},
		}, "delivered 1, missed 3 [b c d]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newRouterRig(t)
			for _, s := range c.members {
				g.join(lobby, s)
			}
			answers := make(chan wire.Status, 2)
			if code := g.receiveForMany(toLobby(1, 200*time.Millisecond), 0, func(st wire.Status) { answers <- st }, nil); code != wire.None {
				t.Fatal(code)
			}
			st := <-answers
			slices.Sort(st.MissedIDs)
			if got := fmt.Sprintf("%v %d, missed %d %v", st.Code, st.Index, st.Missed, st.MissedIDs); got != c.want || st.Ref != 1 {
				t.Errorf("answered %s, want %s", got, c.want)
			}
			g.end()
			if len(answers) != 0 || g.FanoutBytes() != 0 || g.inFlight.bytes.Load() != 0 {
				t.Errorf("answered twice (%d), or something is left: %d bytes", len(answers), g.FanoutBytes())
			}
		})
	}
}

// BenchmarkFanout measures the fan-out on one node to 100,000 members.
func BenchmarkFanout(b *testing.B) {
	g := newRouterRig(b)
	for i := range 100_000 {
		g.join(lobby, &listener{id: fmt.Sprint(i), code: wire.Delivered})
	}
	m := toLobby(0, wire.MaxTimeout)
	m.Payload = make([]byte, 1024)
	done := make(chan uint64, 1)
	b.ReportAllocs()
	for b.Loop() {
		m.Counter++
		if code := g.receiveForMany(m, 0, func(st wire.Status) { done <- st.Index }, nil); code != wire.None {
			b.Fatal(code)
		}
		if n := <-done; n != 100_000 {
			b.Fatalf("%d reached", n)
		}
	}
}
