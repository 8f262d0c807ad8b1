package drivers_test

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/pgrig"
)

// moveSchedules has users who appear in no change, so the dump knows only the hashes of their names.
func moveSchedules(t *testing.T, server *pgrig.Server) {
	from, db := openSource(t), openDatabase(t, server)
	var removals []store.Op
	for i, to := range []store.Address{{Name: "room-1"}, {Name: "room-2"}, group("team"), group("club")} {
		o := store.Op{Kind: store.Schedule, Tenant: "acme", From: "api", To: to, Sender: uint64(i + 1), ID: 1, Payload: []byte(to.Name)}
		o.Scheduling = &store.Scheduling{Key: "k", Due: 1, Call: wire.Stamp{Caller: 1, Number: o.Sender}}
		from.apply(o)
		if i%2 == 1 {
			o.Kind, o.Scheduling = store.Unschedule, &store.Scheduling{Key: "k", Call: wire.Stamp{Caller: 2, Number: 1}}
			removals = append(removals, o)
		}
	}
	must(t, db.Restore(t.Context(), from.dump()))
	same(t, "the removals", []store.Answer{{Code: wire.OK}, {Code: wire.OK}}, answersOf(t, db.Append, removals...))
	ask := func(q store.Query) (store.Reply, error) { return db.Ask(t.Context(), q, db.Last()) }
	due, err := new(store.ScheduleScan).Look(ask, time.Now(), time.Second)
	must(t, err)
	var sent []string
	for i, a := range answersOf(t, db.Append, due.Messages...) {
		sent = append(sent, string(due.Messages[i].Payload)+" "+a.Code.String())
	}
	same(t, "the due messages", []string{"room-1 stored", "team stored"}, sent)
}
