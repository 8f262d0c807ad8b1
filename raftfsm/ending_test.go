package raftfsm

import (
	"testing"

	"imroute/mesh/wire"
)

func TestEndingKnowsItsClients(t *testing.T) {
	d := newFSM(t, 2)
	var endings []*Ending
	d.f.config.Ending = func(e *Ending) { endings = append(endings, e) }
	id := func(name string) wire.ClientID { return wire.ClientID{ID: name} }
	d.batch(1, reg("ann"), reg("bob/phone"))
	d.batch(2, reg("eve"), reg("bob/web"))
	d.up(1, 2)
	d.up(1, 2)           // a repeat ends nothing
	for i := range 100 { // the table reclaims the void rows meanwhile
		d.batch(1, reg(user(i)))
	}
	if len(endings) != 1 || endings[0].Node != 1 || endings[0].Orderly {
		t.Fatalf("endings: %+v", endings)
	}
	for client, want := range map[wire.ClientID]bool{
		id("ann"): true, id("bob"): true, id("bob/phone"): true,
		id("bob/web"): false, id("eve"): false, id(user(1)): false, {Tenant: "other", ID: "ann"}: false,
	} {
		if got := endings[0].Held(client); got != want {
			t.Errorf("held %v: %v", client, got)
		}
	}
}
