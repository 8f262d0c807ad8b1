package embedded

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

func TestRowsOfARosterPage(t *testing.T) {
	s, d := openDesk(t, 0)
	member := func(kind store.Kind, i int) store.Op {
		return store.Op{Kind: kind, From: fmt.Sprintf("u%04d", i), To: store.AddressOf(wire.ToGroup, "room")}
	}
	var joins []store.Op
	for i := range 900 {
		joins = append(joins, member(store.Join, 2*i))
	}
	d.Apply(joins...)
	page := func(want string) {
		t.Helper()
		r, err := s.Ask(store.RosterQuery{Group: "room", After: "u0100", Limit: 2, Count: true}, 0)
		if got := fmt.Sprint(r.Roster, r.Total, r.More); err != nil || got != want {
			t.Errorf("%s, %v; want %s", got, err, want)
		}
	}
	page("[{u0102 0 0} {u0104 0 0}] 900 true")
	d.Apply(member(store.Join, 101), member(store.Join, 103), member(store.Leave, 102))
	s.scanned.Store(0)
	page("[{u0101 0 0} {u0103 0 0}] 901 true")
	if rows := s.scanned.Load(); rows > 10 {
		t.Errorf("a further page has read %d rows", rows)
	}
}

func TestRosterCacheIsBounded(t *testing.T) {
	s, _ := openDesk(t, 0)
	const most = rosterCacheNames / minRosterWeight
	for i := range most + 10 {
		if _, err := s.Ask(store.RosterQuery{Group: fmt.Sprint(i), Limit: 1}, 0); err != nil {
			t.Fatal(err)
		}
	}
	if cached := len(s.rosters.groups); cached != most {
		t.Errorf("%d groups are cached, want %d", cached, most)
	}
}
