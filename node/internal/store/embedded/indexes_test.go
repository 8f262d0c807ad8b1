package embedded

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/seed"
)

func TestRowsOfColdPages(t *testing.T) {
	rows := func(conversations int, indexFirst bool) uint64 {
		s, d := openDesk(t, 0)
		if d.Conversations = conversations; indexFirst {
			d.Index(0)
		}
		d.Receive()
		d.Index(3 * conversations)
		s.scanned.Store(0)
		d.FirstPages()
		return s.scanned.Load()
	}
	if few, many, upgraded := rows(200, true), rows(2000, true), rows(2000, false); many > few || upgraded > few {
		t.Errorf("%d rows for 200 conversations, %d for 2,000, and %d after an upgrade", few, many, upgraded)
	}
}

func TestIndexChangesNoAnswer(t *testing.T) {
	_, d := openDesk(t, 300)
	d.Receive()
	d.ChurnIndex(rand.New(rand.NewPCG(seed.Of(t), 1)))
}

func TestRowsOfAPushAfterAnImport(t *testing.T) {
	s, d := openDesk(t, 1)
	d.Import(5000)
	for range 2 {
		s.scanned.Store(0)
		if unread, rows := d.Unread(), s.scanned.Load(); unread != 3 || rows > 3*skipEvery {
			t.Errorf("%d unread messages from %d rows", unread, rows)
		}
		s.skips = newSkips() // after a restart, one count reads all rows
		d.Unread()
	}
}

// The expiry leaves no row that names the tenant of the first groups.
func TestIndexOfRooms(t *testing.T) {
	s, d := openDesk(t, 0)
	op := func(kind store.Kind, tenant, group string) store.Op {
		to := store.AddressOf(wire.ToGroup, group)
		return store.Op{Kind: kind, Tenant: tenant, From: "ann", To: to, Sender: 1, ID: s.Index(), Seq: 1}
	}
	want := func(after, rooms string) {
		t.Helper()
		r, err := s.Ask(store.RoomsQuery{Tenant: "t", After: after, Limit: 3}, 0)
		if err != nil || fmt.Sprint(r.Rooms) != rooms {
			t.Errorf("after %q: %v, %v; want %s", after, r.Rooms, err, rooms)
		}
	}
	d.Apply(op(store.Join, "t", "b"), op(store.Join, "other", "a"))
	d.Apply(store.Expiry{UpTo: s.Last()}.Op())
	d.Apply(op(store.Join, "t", "c"), op(store.Send, "t", "d"), op(store.Join, "", "a"))
	want("", "[{b 1} {c 1} {d 0}]")
	d.Index(0)
	want("", "[{b 1} {c 1} {d 0}]")
	d.Apply(op(store.Send, "t", "b"), op(store.Join, "t", "a"))
	want("", "[{a 1} {b 1} {c 1}]")
	want("c", "[{d 0}]")
	d.Apply(op(store.Leave, "t", "b"), op(store.Leave, "t", "c"), op(store.Forget, "t", "d"))
	want("", "[{a 1} {b 0}]")
}
