package postgres

import (
	"context"
	"reflect"
	"testing"

	"github.com/jackc/pgx/v5"

	"imroute/node/internal/store"
	"imroute/testdata/kit/wait"
)

// TestSyncTakesOneTransaction: and its reply is the one that separate steps give.
func TestSyncTakesOneTransaction(t *testing.T) {
	r := newRig(t)
	bob, ann, team := store.Address{Name: "bob"}, store.Address{Name: "ann"}, group("team")
	r.apply(store.Op{Kind: store.Join, From: "bob", To: team}, store.Op{Kind: store.Join, From: "bob", To: group("left")})
	r.apply(store.Op{Kind: store.Leave, From: "bob", To: group("left")}, r.message("ann", bob), r.message("ann", team))
	first := r.Last()
	r.apply(r.message("ann", bob), r.message("ann", team), r.message("bob", ann))
	r.apply(store.Op{Kind: store.Edit, From: "ann", To: team, Seq: 2, Sender: 7, ID: 100, Payload: []byte("edited")})
	check := func(since store.At, want int64) {
		t.Helper()
		q := store.DeviceQuery{User: "bob", Since: since, Limit: 1000, Groups: true, Joined: true, Backlog: true}
		q.SelfMade = true
		before := r.pool.Stat().AcquireCount()
		got, err := r.Store.Ask(t.Context(), q, 0)
		r.must(err)
		if took := r.pool.Stat().AcquireCount() - before; took != want {
			t.Errorf("a sync after %d took %d transactions, want %d", since, took, want)
		}
		stepwise, err := store.AskOf(&answerer{s: r.Store, ctx: t.Context()}, q)
		if r.must(err); !reflect.DeepEqual(got, stepwise) || since < r.Last() && len(got.Changes) == 0 {
			t.Errorf("after %d, the reply is\n%+v, want\n%+v", since, got, stepwise)
		}
	}
	for _, since := range []store.At{0, 5, first, r.Last()} { // 5 is void
		check(since, 1)
	}
	var many []store.Op
	for range mostPrefetched {
		many = append(many, r.message("ann", bob))
	}
	r.apply(many...)
	check(first, 3) // the changes of a long backlog, and their states
}

// TestCallerThatGivesUpCostsNoConnection: its transaction ends as usual.
func TestCallerThatGivesUpCostsNoConnection(t *testing.T) {
	r := newRig(t)
	wait.For(t, "a query to outlast its caller", func() error { // a busy machine may take longer than abandonAfter
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		_, err := r.snapshot(ctx, func(b *pgx.Batch) {
			b.Queue("select repeat('x', 100000)").Query(func(pgx.Rows) error { // so much is sent at once
				cancel()
				return nil
			})
			b.Queue("select pg_sleep(0.05)")
		})
		return err
	})
}
