package postgres

import (
	"encoding/json"
	"math"
	"os"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

func TestWhenAnOwnerIsGone(t *testing.T) {
	// watches reads the same heartbeats until their cluster is gone, and returns how long that took.
	watches := func(w *ownerWatch, beats string, from time.Duration) (took time.Duration) {
		for !w.isGone(beats, from+took) {
			took += time.Second
		}
		return took
	}
	if took := watches(new(ownerWatch), "", time.Hour); took != 0 {
		t.Errorf("without a heartbeat it takes %v", took)
	}
	w := new(ownerWatch)
	if took := watches(w, "a", time.Hour); took != goneAfter {
		t.Errorf("after a crash it takes %v", took)
	}
	if took := watches(w, "a", 2*time.Hour); took != goneAfter {
		t.Errorf("after an outage of the database it takes %v", took)
	}
	if took := watches(w, "", 2*time.Hour+goneAfter); took != goneAfterSeen {
		t.Errorf("after a stop that it has seen, it takes %v", took)
	}
}

func TestWhoSucceedsAnOwner(t *testing.T) {
	owner := store.Owner{Cluster: 1, Recovery: 1, Secret: "s"}
	found := ownership{term: uint64(wire.MakeEpoch(100, 9)), record: record{Owner: owner}}
	for _, c := range []struct {
		name       string
		who        store.Owner
		generation uint16
		may        bool
	}{
		{"same secret", store.Owner{Cluster: 2, Secret: "s"}, 0, true},
		{"other secret", store.Owner{Cluster: 2, Secret: "t"}, 0, false},
		{"other secret, same generation", store.Owner{Cluster: 2, Secret: "t"}, 100, false},
		{"no secret", store.Owner{Cluster: 2}, 0, false},
		{"restored", store.Owner{Cluster: 2}, 101, true},
		{"recovered", store.Owner{Cluster: 1, Recovery: 2}, 2, true},
		{"given up", store.Owner{Cluster: 1, Secret: "s"}, 0, false},
	} {
		epoch := wire.MakeEpoch(c.generation, 2)
		if _, err := found.succeed(c.who, epoch, record{}, false); err == nil {
			t.Errorf("%s: takes the database from a living cluster", c.name)
		}
		next, err := found.succeed(c.who, epoch, record{}, true)
		if (err == nil) != c.may || c.may && (next.term(epoch) <= found.term || next.term(epoch+1) <= next.term(epoch)) {
			t.Errorf("%s: %+v, %v", c.name, next, err)
		}
	}
}

func TestFrozenOwnerRecord(t *testing.T) {
	for format, writer := range map[string]wire.NodeID{"9": 0, "10": 3} {
		frozen, _ := os.ReadFile("../../../../testdata/formats/" + format + "/database-owner.json")
		want := record{store.Owner{Cluster: math.MaxUint64, Recovery: 2, Secret: "ab12"}, 7, writer}
		var got record
		if err := json.Unmarshal(frozen, &got); err != nil || got != want {
			t.Errorf("format %s: got %+v, %v", format, got, err)
		}
	}
}
