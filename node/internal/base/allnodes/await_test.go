package allnodes

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// table has the nodes 1 and 2, and node 3, which is down.
type table struct {
	endsAfter time.Duration // node 2's incarnation; 0: never
}

func (table) Nodes() []raftfsm.Node {
	return []raftfsm.Node{{ID: 1, State: raftfsm.Up}, {ID: 2, State: raftfsm.Up}, {ID: 3, State: raftfsm.Down}}
}

func (t table) WaitIncarnationEnd(ctx context.Context, id wire.NodeID, _ wire.Incarnation) error {
	if id != 2 || t.endsAfter == 0 {
		return hang(ctx)
	}
	return take(ctx, t.endsAfter)
}

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func take(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestAwait(t *testing.T) {
	const deadline = time.Minute
	refused := errors.New("refused")
	failsTwice := func(_ context.Context, try int) error {
		if try < 2 {
			return refused
		}
		return nil
	}
	for _, c := range []struct {
		name   string
		table  table
		second func(ctx context.Context, try int) error // node 2's answer
		takes  time.Duration
		silent error
	}{
		{name: "confirms", second: func(context.Context, int) error { return nil }},
		{name: "confirms at the third attempt", second: failsTwice, takes: 2 * askAgain},
		{
			name:   "needs longer than the first attempt",
			second: func(ctx context.Context, _ int) error { return take(ctx, 3*time.Second) },
			takes:  timeouts.First + askAgain + 3*time.Second,
		},
		{
			name: "loses its incarnation", table: table{endsAfter: time.Second},
			second: func(ctx context.Context, _ int) error { return hang(ctx) },
			takes:  time.Second,
		},
		{name: "never confirms", second: func(context.Context, int) error { return refused }, takes: deadline, silent: refused},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), deadline)
				defer cancel()
				var asked [4]int
				began := time.Now()
				silent := Await(ctx, c.table, func(ctx context.Context, node wire.NodeID) error {
					asked[node]++
					if node == 2 {
						return c.second(ctx, asked[node]-1)
					}
					return nil
				})
				if took := time.Since(began); took != c.takes {
					t.Errorf("took %v, want %v", took, c.takes)
				}
				if asked[1] != 1 || asked[3] != 0 {
					t.Errorf("node 1 was asked %d times and node 3 %d times, want 1 and 0", asked[1], asked[3])
				}
				if c.silent == nil && len(silent) > 0 {
					t.Errorf("silent: %v, want none", silent)
				}
				if c.silent != nil && (len(silent) != 1 || silent[0].Node.ID != 2 || !errors.Is(silent[0].Err, c.silent)) {
					t.Errorf("silent: %v, want node 2 with %q", silent, c.silent)
				}
			})
		})
	}
}
