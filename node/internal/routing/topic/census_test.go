package topic

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func TestCountsReachEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var counts [4]Counts // by node; node 3 is cut off at first
		for i := range counts {
			counts[i].Peers = memberSet{1: true, 2: true, 3: true}
		}
		var healed atomic.Bool
		var calls atomic.Int64
		r := NewReporter(ReporterConfig{
			Self: 1, Incarnation: 7, Counts: &counts[1],
			Table: nodesTable{{ID: 1, State: raftfsm.Up}, {ID: 2, State: raftfsm.Up}, {ID: 3, State: raftfsm.Up}},
			Quorum: askFunc(func(ctx context.Context, to wire.NodeID, _ wire.CallKind, request, _ any) error {
				calls.Add(1)
				if to == 3 && !healed.Load() {
					<-ctx.Done()
					return ctx.Err()
				}
				b, err := wire.Marshal(request)
				_, refused := counts[to].Handle(ctx, 1, b)
				return errors.Join(err, refused)
			}),
		})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { r.Run(ctx) })
		service := func(i int) wire.Topic { return wire.Topic{Kind: wire.TopicService, Name: fmt.Sprint(i)} }
		want := func(after time.Duration, members string) {
			t.Helper()
			time.Sleep(after)
			at := func(node int) int { return counts[node].Members(service(0), 1, 7) }
			if got := fmt.Sprint(at(1), at(2), at(3)); got != members {
				t.Fatalf("the nodes count %s, want %s", got, members)
			}
		}

		r.Count(service(0), 1)
		want(time.Minute, "1 1 1")
		if calls.Load() > 0 {
			t.Error("a single member is reported")
		}
		for i := range 5000 {
			r.Count(service(i), 4)
		}
		want(time.Second, "5 5 1")
		r.Count(service(0), -2)
		want(300*time.Millisecond, "3 3 1")
		healed.Store(true)
		want(5*time.Second, "3 3 3")
		if n := counts[2].Members(service(0), 1, 8); n != 1 {
			t.Errorf("the next incarnation has %d members", n)
		}
		before := calls.Load()
		want(time.Minute, "3 3 3")
		if calls.Load() > before {
			t.Error("there are calls without a change")
		}
	})
}

func TestReportsOfFormerNodesGo(t *testing.T) {
	cluster := map[wire.NodeID]bool{1: true, 2: true, 3: true}
	c := Counts{Peers: memberSet(cluster)}
	c.note(1, &censusReport{})
	c.note(2, &censusReport{})
	delete(cluster, 2)
	c.note(3, &censusReport{})
	if kept := *c.latest.Load(); len(kept) != 2 || kept[2] != nil {
		t.Errorf("it keeps %v", kept)
	}
}

type memberSet map[wire.NodeID]bool

func (m memberSet) Addr(id wire.NodeID) (string, bool) { return "", m[id] }

type nodesTable []raftfsm.Node

func (nodesTable) Applied() uint64         { return 1 }
func (t nodesTable) Nodes() []raftfsm.Node { return t }

// askFunc is a Quorum that agrees to every command.
type askFunc func(ctx context.Context, to wire.NodeID, kind wire.CallKind, request, reply any) error

func (f askFunc) Ask(ctx context.Context, to wire.NodeID, kind wire.CallKind, request, reply any) error {
	return f(ctx, to, kind, request, reply)
}

func (askFunc) Propose(context.Context, *raftfsm.Command) (raftfsm.Result, error) {
	return raftfsm.Result{}, nil
}
