package postgres

import (
	"context"
	"log/slog"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

// rig is a store with the newest tables, on a server of its own.
type rig struct {
	*storage
	t      testing.TB
	server *pgrig.Server
	sent   uint64
}

func newRig(t testing.TB) *rig {
	r := &rig{t: t, server: pgrig.Start(t)}
	r.server.Exec("alter system set autovacuum = off", "select pg_reload_conf()") // it would add to the counts
	r.open(r.server.URL("imroute"))
	r.apply(store.Op{Kind: store.Upgrade})
	r.apply(store.Renewal{Begins: true, Cluster: 1}.Op())
	r.must(r.BuildIndexes(t.Context()))
	return r
}

func (r *rig) open(url string) {
	s, err := Open(r.t.Context(), url+"&connect_timeout=60", slog.New(slog.DiscardHandler))
	r.must(err)
	r.t.Cleanup(s.Close)
	r.storage = &storage{Store: s}
	r.access.Store(int32(granted)) // no cluster owns the rig's database
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) apply(ops ...store.Op) {
	r.t.Helper()
	r.must(store.AppendAndWait(r, ops...))
}

func (r *rig) message(from string, to store.Address) store.Op {
	r.sent++
	return store.Op{Kind: store.Send, From: from, To: to, Sender: 7, ID: r.sent, Payload: []byte("hello")}
}

func userNumber(i int) store.Address  { return store.Address{Name: "user" + strconv.Itoa(i)} }
func group(name string) store.Address { return store.AddressOf(wire.ToGroup, name) }

func (r *rig) number(query string) int {
	r.t.Helper()
	n, err := strconv.Atoi(r.server.Value("select (" + query + ")::text"))
	r.must(err)
	return n
}

// total returns a sum of the server's statistics. Its processes report those when they exit.
func (r *rig) total(query string) int {
	const nodes = "from pg_stat_activity where application_name = 'imroute'"
	pids := r.server.Value("select coalesce(array_agg(pid), '{}')::text " + nodes)
	r.pool.Reset()
	r.writer.Reset()
	wait.Until(r.t, "the connections have ended", func() bool {
		return r.number("select count(*) "+nodes+" and pid = any('"+pids+"')") == 0
	})
	return r.number(query)
}

// cost returns by how much some work raises a total.
func (r *rig) cost(total string, work func()) int {
	before := r.total(total)
	work()
	return r.total(total) - before
}

// Totals for cost.
const (
	pagesRead = "select sum(heap_blks_hit + heap_blks_read + idx_blks_hit + idx_blks_read) from pg_statio_user_tables"
	rowsSeen  = "(select sum(idx_tup_read) from pg_stat_user_indexes) + (select sum(seq_tup_read) from pg_stat_user_tables)"
)

// holdSnapshot does what pg_dump does, until the end of the test.
func (r *rig) holdSnapshot() {
	c, err := pgx.Connect(r.t.Context(), r.server.URL("imroute"))
	r.must(err)
	r.t.Cleanup(func() { _ = c.Close(context.Background()) })
	_, err = c.Exec(r.t.Context(), "begin isolation level repeatable read read only; select count(*) from imroute.change")
	r.must(err)
}
