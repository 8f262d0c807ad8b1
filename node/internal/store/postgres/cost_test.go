package postgres

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"testing"

	"imroute/node/internal/store"
	"imroute/node/internal/store/storetest"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

// rowsRead returns how many rows of conversations the server has read. Its processes report that when they exit.
func rowsRead(t *testing.T, server *pgrig.Server, s *Store) int {
	const others = "from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()"
	pids := server.Value("select coalesce(array_agg(pid), '{}')::text " + others)
	s.pool.Reset()
	s.writer.Reset()
	wait.Until(t, "the connections have ended", func() bool {
		return server.Value("select count(*)::text "+others+" and pid = any('"+pids+"')") == "0"
	})
	const tables = " where relname in ('change', 'member', 'conversation', 'list_entry')"
	n, err := strconv.Atoi(server.Value(`select ((select sum(idx_tup_read) from pg_stat_user_indexes` + tables + `)
		+ (select sum(seq_tup_read) from pg_stat_user_tables` + tables + `))::text`))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestManyConversations: a sync costs in proportion to the conversations, and further pages of the list do
// not depend on their number.
func TestManyConversations(t *testing.T) {
	server := pgrig.Start(t)
	s, err := Open(t.Context(), server.URL("imroute"), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ask := func(q store.Query) (store.Reply, error) { return s.Ask(t.Context(), q, 0) }
	apply := func(ops ...store.Op) {
		done := make(chan error, 1)
		s.Append(ops, func(_ []store.Answer, err error) { done <- err })
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	apply(store.Op{Kind: store.Upgrade})
	for _, n := range []int{300, 1200} {
		d := &storetest.Desk{T: t, User: fmt.Sprint("agent", n), Conversations: n, Apply: apply, Ask: ask}
		d.Fill()
		d.List(1)
		before := rowsRead(t, server, s)
		d.List(5)
		list := rowsRead(t, server, s) - before
		d.Sync()
		sync := rowsRead(t, server, s) - before - list
		t.Logf("%d conversations: %d rows for a sync, %d for five pages", n, sync, list)
		if sync > 45*n || list > 2000 {
			t.Error("the cost grows faster than the work")
		}
		if n == 300 {
			d.Churn(rand.New(rand.NewPCG(seed.Of(t), 1)), func() { s.orders = store.Orders[string]{} })
		}
	}
}

// TestPagesOfLongBacklog: a sync costs in proportion to what the device has missed. The test counts pages, because
// the server does not count the rows that it skips within an index.
func TestPagesOfLongBacklog(t *testing.T) {
	r := newRig(t)
	fill := func(messages int) *storetest.Backlog {
		b := &storetest.Backlog{T: t, User: fmt.Sprint("reader", messages), Messages: messages, Apply: r.apply}
		b.Ask = func(q store.Query) (store.Reply, error) { return r.Store.Ask(t.Context(), q, 0) }
		b.Fill()
		return b
	}
	pages := func(b *storetest.Backlog) (whole, last int) {
		whole, last = b.Costs(func(work func()) int { return r.cost(pagesRead, work) })
		t.Logf("%d messages: %d pages for all, %d for the last one", b.Messages, whole, last)
		return whole, last
	}
	short, long := fill(4000), fill(40_000) // first, so that both meet indexes of the same depth
	shortWhole, shortLast := pages(short)
	longWhole, longLast := pages(long)
	if longWhole > 11*shortWhole || longLast > shortLast*5/4 {
		t.Error("the cost grows faster than the work")
	}
}
