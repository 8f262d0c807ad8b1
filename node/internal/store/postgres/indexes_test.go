package postgres

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/storetest"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/seed"
)

func TestIndexes(t *testing.T) {
	server := pgrig.Start(t)
	opened, err := Open(t.Context(), server.URL("imroute"), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	s := &storage{Store: opened}
	s.access.Store(int32(granted))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	desk := func(user string, conversations int) *storetest.Desk {
		return &storetest.Desk{
			T: t, User: user, Conversations: conversations,
			Ask: func(q store.Query) (store.Reply, error) { return s.Store.Ask(t.Context(), q, 0) },
			Apply: func(ops ...store.Op) {
				s.writeTimeout = writeWait
				must(store.AppendAndWait(s, ops...))
			},
		}
	}
	costs := func(what string, most int, work func()) {
		t.Helper()
		before := rowsRead(t, server, opened)
		work()
		rows := rowsRead(t, server, opened) - before
		if t.Logf("%s: %d rows", what, rows); rows > most {
			t.Errorf("%s reads more than %d rows", what, most)
		}
	}
	churned, upgraded, later, importer := desk("churned", 130), desk("upgraded", 1000), desk("later", 1001), desk("importer", 1)
	churned.Apply(store.Op{Kind: store.Upgrade})
	churned.Receive()
	upgraded.Receive()
	importer.Import(2000)
	churned.ChurnIndex(rand.New(rand.NewPCG(seed.Of(t), 1)))
	must(s.BuildIndexes(t.Context()))
	server.Exec("update pg_index set indisvalid = false where indexrelid = 'imroute.change_unread'::regclass")
	must(s.BuildIndexes(t.Context())) // as after an interruption
	costs("writing a list", 30*later.Conversations, later.Receive)
	var joins []store.Op
	for i := range 3000 {
		joins = append(joins, store.Op{Kind: store.Join, From: fmt.Sprint("u", i), To: store.AddressOf(wire.ToGroup, "hall")})
	}
	later.Apply(joins...)
	for range 2 {
		costs("the first pages after an upgrade", 800, upgraded.FirstPages)
		costs("the first pages", 800, later.FirstPages)
		costs("a push after an import", 100, func() {
			if unread := importer.Unread(); unread != 3 {
				t.Errorf("%d unread messages", unread)
			}
		})
		costs("a page of members", 250, func() {
			if r, err := opened.Ask(t.Context(), store.RosterQuery{Group: "hall", After: "u5", Limit: 100}, 0); err != nil || len(r.Roster) != 100 {
				t.Errorf("%d members, %v", len(r.Roster), err)
			}
		})
		server.Exec("analyze")
	}
}
